#include "node/http/lists/page_start.h"

#include <utility>

#include "base/plumbing/json_reader.h"
#include "node/http/lists/rows.h"

namespace warren::http {

PageStart::PageStart(const ListQuery& query, AnswerCharge charge)
    : members_(query.rows_before(), query.reverse && !query.sort.empty()),
      charge_(std::move(charge)) {}

void PageStart::add(const boost::json::object& row) {
  constexpr std::size_t kKeyBytes = 320;
  if (server::OmittedRows::from_row(row)) return;
  is_known_ = is_known_ && row.contains("member");
  if (!is_known_) return;
  members_.add(sort_key(row.if_contains("key")), {text_in(row, "vhost"), text_in(row, "name")},
               text_in(row, "member"));
  charge_.set(members_.size() * kKeyBytes);
}

bool PageStart::count_next() {
  if (members_.empty()) return false;
  const std::string member = members_.take().row;
  const std::uint64_t before = number_in(skips_, member);
  skips_[member] = before + 1;
  return true;
}

}  // namespace warren::http
