#pragma once
// The query of a listing (columns, sorting, name filter, pages), and the answer that is built from
// rows arriving one by one. Each call does little work, so a list of any length does not block the
// event loop. Pure.

#include "base/memory/answer_charge.h"
#include "base/result.h"
#include "node/http/protocol/message.h"
#include "node/stats/name_filter.h"
#include "node/stats/page_selection.h"
#include "node/stats/ranking.h"
#include <boost/json.hpp>
#include <algorithm>
#include <cstdint>

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace warren::http {

/// A dotted name such as "message_stats.publish", split into its parts.
using Path = std::vector<std::string>;
Path path_of(std::string_view dotted);
/// A value by path; null when there is none.
const boost::json::value* find_path(const boost::json::object& row, const Path& path);

using server::SortKey;
SortKey sort_key(const boost::json::value* value);

/// The query of a listing, with the parameters of RabbitMQ's management API.
struct ListQuery {
  std::vector<Path> columns;
  Path sort;
  bool reverse{false};
  server::NameFilter names;
  std::optional<std::size_t> page;  ///< nothing: all rows
  std::size_t page_size{0};

  /// Errors: invalid_argument (page numbers, regular expression).
  static Result<ListQuery> read(const Request& request);
  /// How many rows of the whole order the answer can need.
  std::size_t rows_needed() const;
  std::size_t rows_before() const { return page ? (*page - 1) * page_size : 0; }
  /// The number of pages for `rows` rows, at least 1. Requires: `page` is set.
  std::size_t pages(std::uint64_t rows) const {
    return std::max<std::size_t>(1, (rows + page_size - 1) / page_size);
  }
  /// Why that page cannot be shown, "" when it can.
  std::string beyond_end(std::uint64_t rows) const;
  /// The text before the rows: the totals and "[".
  std::string frame(std::uint64_t total, std::uint64_t filtered) const;
  std::string_view frame_end() const { return page ? "]}" : "]"; }
};

class Listing {
 public:
  /// The order of rows with equal sort keys.
  enum class Order : std::uint8_t { as_given, by_name };

  Listing(ListQuery query, Order order, AnswerCharge charge = {});

  void add(boost::json::object row);
  /// Counts the rows that a member has left out because they cannot be on the page.
  void add_omitted(const server::OmittedRows& omitted);
  /// Whether the listing has found no room for its rows, and has dropped them.
  bool is_refused() const { return is_refused_; }
  /// Once all rows are there: why the page cannot be shown, "" when it can.
  std::string beyond_end() const { return query_.beyond_end(filtered_); }
  /// Appends the next part of the answer.
  Next next(std::string& out);

 private:
  ListQuery query_;
  Order order_;
  /// Each row is kept as its text, which is a fraction of the size of its objects.
  std::optional<server::Ranking<std::string>> rows_{std::in_place, query_.rows_needed(),
                                                    query_.reverse && !query_.sort.empty()};
  AnswerCharge charge_;
  bool is_refused_{false};
  std::uint64_t total_{0}, filtered_{0};
  std::size_t passed_{0};  ///< rows skipped by members or taken out by next()
  bool begun_{false};
};

/// One object reduced to `columns`, when there are any.
boost::json::object choose(boost::json::object row, const std::vector<Path>& columns);

/// Tables of the control methods ([name, type, value] rows) as plain JSON objects.
boost::json::value plain_table(const boost::json::value& typed);

}  // namespace warren::http
