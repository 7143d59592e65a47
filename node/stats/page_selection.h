#pragma once
// Lets a node choose the connections, channels or consumers that can be on a page before it builds
// their rows. The asking node filters and sorts the rows of all members again. Pure.

#include <boost/json.hpp>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/memory/answer_charge.h"
#include "node/stats/name_filter.h"
#include "node/stats/ranking.h"

namespace warren::server {

/// The objects of a node for which it has sent no row.
struct OmittedRows {
  std::uint64_t total{0};
  std::uint64_t matching{0};  ///< those of them that pass the name filter
  std::uint64_t skipped{0};   ///< those of them that belong to earlier pages

  /// Returns nothing for an ordinary row.
  static std::optional<OmittedRows> from_row(const boost::json::object& row);
};

/// The argument `select` is described in node/control/methods.yaml.
class PageSelection {
 public:
  /// Builds the row of an object, unless the object has gone.
  using MakeRow = std::function<std::optional<boost::json::object>()>;

  PageSelection(const boost::json::object& args, std::string member, AnswerCharge charge = {});

  /// Whether the listing is about such a client at all.
  bool covers(std::string_view vhost, std::string_view user, std::string_view connection) const;
  /// The name of the only connection that the listing is about.
  const std::optional<std::string>& connection() const { return connection_; }
  bool is_paged() const { return limit_ != 0; }
  bool wants_keys() const { return wants_keys_; }
  const std::string& sort_column() const { return sort_column_; }

  /// Counts an object. Returns true if it may be on the page, and keep() must then follow.
  bool offer(const SortKey& key, std::string_view vhost, std::string_view name);
  void keep(SortKey key, Place place, MakeRow make_row);
  /// After the last offer, does one step of the answer. Returns false after the last step.
  bool send_next(const std::function<void(const boost::json::object&)>& send);

 private:
  using Chosen = Ranking<MakeRow>::Taken;
  boost::json::object key_row(const Chosen& chosen) const;

  std::string member_;
  std::optional<std::set<std::string, std::less<>>> vhosts_;
  std::optional<std::string> user_, connection_;
  NameFilter names_;
  std::string sort_column_;
  bool is_reversed_{false}, wants_keys_{false};
  std::size_t skip_{0}, limit_{0};
  std::unique_ptr<Ranking<MakeRow>> ranking_;
  std::deque<Chosen> chosen_;
  OmittedRows omitted_;
  AnswerCharge charge_;
};

}  // namespace warren::server
