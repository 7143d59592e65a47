#include "node/queues/queue/accounting/restored_messages.h"

namespace warren::broker {

void RestoredMessages::forget_departed() {
  const auto lowest = state_.ready.next_from(0);
  marked_.erase(0, lowest ? lowest->first : state_.ledger.next());
}

/// A message that is left out here is read when its mark matters.
void RestoredMessages::note(Range positions) {
  constexpr std::size_t kMostRanges = 1024;
  forget_departed();
  if (marked_.range_count() < kMostRanges) marked_.insert(positions.first, positions.end);
}

RestoredMessages::Live RestoredMessages::find_live() {
  constexpr WorkUnits kMarkCost = 300;
  forget_departed();
  is_searching_ = true;
  auto next = state_.ready.next_from(0);
  while (next && next->first != live_) {
    const Position p = next->first;
    if (const Range known = marked_.next_from(p); known.first == p) {
      next = state_.ready.next_from(known.end);
      continue;
    }
    if (!state_.has_time()) return Live::unknown;
    state_.pay(kMarkCost);
    const Run* run = state_.ledger.open(cursor_, p);
    state_.ledger.pager().read_ahead();
    if (run == nullptr) {
      state_.waits = true;
      return Live::unknown;
    }
    if (MessageView(run->block->data() + run->base + cursor_.offset).restore_mark() == mark_)
      marked_.insert(p, p + 1);
    else
      live_ = p;
  }
  is_searching_ = false;
  return next ? Live::some : Live::none;
}

}  // namespace warren::broker
