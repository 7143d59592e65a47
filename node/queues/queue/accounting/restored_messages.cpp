#include "node/queues/queue/accounting/restored_messages.h"

#include <algorithm>
#include <utility>

#include "node/queues/queue/unready/unready_messages.h"

namespace warren::broker {

void RestoredMessages::forget_departed() {
  const auto first_ready = state_.ready.next_from(0);
  marked_.erase(0, std::min(first_ready ? first_ready->first : state_.ledger.next(),
                            state_.unready.lowest<MessageState::held, MessageState::returning>()));
}

/// Skips each range of marked messages at once, because a consumer may hold very many of them.
bool RestoredMessages::has_unmarked(const HeldRing& held) const {
  constexpr Position kNone = ~Position{0};
  Position next = held.empty() ? kNone : held.lowest();
  while (next != kNone && marked_.contains(next))
    held.each_from(marked_.next_from(std::exchange(next, kNone)).end, [&](const Held& one) {
      next = std::min<Position>(next, one.position);
      return false;
    });
  return next != kNone;
}

bool RestoredMessages::has_live_delivery() const {
  constexpr WorkUnits kHolderCost = 60;
  const UnreadyMessages& unready = state_.unready;
  if (unready.count<MessageState::withheld, MessageState::retrying>() != 0) return true;
  state_.pay(std::ssize(unready.holders().all()) * kHolderCost);
  for (const auto& [id, holder] : unready.holders().all())
    if (has_unmarked(holder.held)) return true;
  bool is_found = false;
  unready.each_in<MessageState::returning>(
      UnreadyMessages::kAllPositions, [&](const Whereabouts& found) {
        is_found = is_found || !marked_.contains(found.range.first);
      });
  return is_found;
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
  return next || has_live_delivery() ? Live::some : Live::none;
}

}  // namespace warren::broker
