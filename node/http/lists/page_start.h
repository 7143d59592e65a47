#pragma once
// Finds, from the sort keys that the members send, how many objects of each member come before a
// page. The members can then skip those objects instead of sending their rows. Pure.

#include <boost/json.hpp>
#include <string>

#include "base/memory/answer_charge.h"
#include "node/http/lists/listing.h"

namespace warren::http {

class PageStart {
 public:
  explicit PageStart(const ListQuery& query, AnswerCharge charge = {});

  /// Takes a row of a listing with `keys_only`.
  void add(const boost::json::object& row);
  /// After the last row, counts one key. Returns false when skips() is complete.
  bool count_next();
  /// False if a member has sent other rows than keys, and so would skip nothing.
  bool is_known() const { return is_known_; }
  /// The number of objects by the name of their member.
  const boost::json::object& skips() const { return skips_; }

 private:
  server::Ranking<std::string> members_;
  boost::json::object skips_;
  bool is_known_{true};
  AnswerCharge charge_;
};

}  // namespace warren::http
