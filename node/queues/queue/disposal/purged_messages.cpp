#include "node/queues/queue/disposal/purged_messages.h"

#include <algorithm>
#include <bit>
#include <utility>

namespace warren::broker {

bool PurgedMessages::release_some(Ledger& ledger, TurnBudget& budget) {
  constexpr WorkUnits kReleaseCost = 120;
  // Half of the slice stays for the queue's other work.
  std::size_t left = budget.room_for(2 * kReleaseCost);
  for (; !purges_.empty(); purges_.pop_front()) {
    auto& [ready, delayed] = purges_.front();
    while (!ready.empty() || !delayed.empty()) {
      if (left == 0 || !budget.has_room()) return true;
      if (ready.empty()) delayed.wake(kNeverDue, ready, budget);
      if (ready.empty()) continue;
      const std::size_t before = left--;
      const ReadyIndex::Head head = ready.head();
      ready.consume(head, ledger.discard({head.first, head.end}, left) - head.first);
      budget.pay(static_cast<WorkUnits>(before - left) * kReleaseCost);
    }
  }
  purges_.rest();
  return false;
}

void PurgedMessages::dispose(Remains& remains) {
  for (; !purges_.empty(); purges_.pop_front()) {
    purges_.front().ready.dispose(remains);
    purges_.front().delayed.dispose(remains);
  }
}

std::vector<Range> StayingPositions::joined_with(std::vector<Range> ranges) const {
  std::ranges::sort(ranges, {}, &Range::first);
  std::vector<Range> joined;
  const auto append = [&joined](Range range) {
    if (joined.empty() || joined.back().end != range.first) joined.push_back(range);
    joined.back().end = range.end;
  };
  auto next = ranges.begin();
  for (const auto& [number, page] : pages_)
    for (std::size_t word = 0; word < page.size(); ++word)
      for (std::uint64_t bits = page[word]; bits != 0; bits &= bits - 1) {
        const Position p =
            number * kPagePositions + word * 64 + static_cast<unsigned>(std::countr_zero(bits));
        for (; next != ranges.end() && next->first < p; ++next) append(*next);
        append({p, p + 1});
      }
  std::for_each(next, ranges.end(), append);
  return joined;
}

}  // namespace warren::broker
