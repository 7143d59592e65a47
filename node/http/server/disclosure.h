#pragma once
// Withholds the marked fields (node/control/views/marked_fields.h) that the user of a request may
// not read. Every answer of a control method passes through here. Owner: the loop's thread.

#include <boost/json/object.hpp>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "node/control/views/marked_fields.h"

namespace warren::http {

class Call;

class Disclosure {
 public:
  /// Returns null if the method has no marked fields.
  static std::unique_ptr<Disclosure> of(Call& call, std::string_view method);
  Disclosure(std::shared_ptr<Call> call, std::vector<server::MarkedField> fields)
      : call_(std::move(call)), fields_(std::move(fields)) {}

  /// Sets the values that the user may not read to null, and names them in the array `withheld`.
  /// `row` may also be the result of the method.
  void filter(boost::json::object& row);
  /// Set if a login backend has not decided yet. The request must then be run again.
  std::optional<Error> pending() const { return pending_; }

 private:
  bool may_read(server::FieldSource source, const boost::json::object& row, std::string_view value);
  bool may_read_key(const std::string& vhost, const std::string& exchange, std::string_view key);
  bool is_granted(const Result<void>& answer);

  const std::shared_ptr<Call> call_;
  const std::vector<server::MarkedField> fields_;
  std::optional<Error> pending_;
};

}  // namespace warren::http
