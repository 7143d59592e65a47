// A purge in the ledger: one record removes the messages, and their runs go in many turns.
#include <algorithm>

#include "base/assert.h"
#include "node/queues/queue/ledger.h"

namespace warren::broker {

namespace {

std::vector<Range> gaps_between(const std::vector<Range>& ranges, Range within) {
  std::vector<Range> gaps;
  for (const Range& range : ranges) {
    if (within.first < range.first) gaps.push_back({within.first, range.first});
    within.first = range.end;
  }
  if (within.first < within.end) gaps.push_back(within);
  return gaps;
}

}  // namespace

void Ledger::purge(const std::vector<Range>& stay, const Tally& logged,
                   const codec::PurgeReceipt& receipt) {
  WARREN_ASSERT(logged.count <= logged_.count);
  repeats_.producers().note_purge(receipt.id, receipt.removed);
  const bool removes = logged_.count != logged.count;
  if (!removes && (!copy_ || receipt.id.sequence == 0)) return;
  if (!copy_) {
    // A journal also holds messages in between that recovery has dropped, so discard() names the
    // removed ranges.
    removed_bytes_ += logged_.bytes - logged.bytes;
    logged_.bytes = logged.bytes;
    return;
  }
  flush_counted();
  flush_removed();
  const auto purged = removes ? gaps_between(stay, {runs_.at(runs_.front_id()).first, next_})
                              : std::vector<Range>();
  for (const Range& range : purged) repeats_.gone(range.first, range.end);
  std::string head =
      codec::encode_remove(codec::Gone::purged, logged_.bytes - logged.bytes, purged, receipt);
  log_bytes_ += head.size();
  last_index_ = log_->append_lazy(std::move(head));
  copy_->purged += logged_.count - logged.count;
  logged_ = logged;
}

Position Ledger::discard(Range range, std::size_t& left) {
  if (copy_ && !copy_->unlogged) return range.end;
  for (; range.first < range.end && left > 0; --left) {
    const std::uint64_t id = runs_.find(range.first, hint_);
    if (!runs_.valid(id) || runs_.at(id).first >= range.end) return range.end;
    hint_ = id;
    const Run& run = runs_.at(id);
    const Position first = std::max<Position>(range.first, run.first);
    range.first = std::min<Position>(range.end, run.end());
    if (!run.dead() && !(copy_ && run.logged())) gone(id, first, range.first - first, 0);
  }
  return range.first;
}

}  // namespace warren::broker
