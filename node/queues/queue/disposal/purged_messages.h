#pragma once
// The messages that a purge has removed, and whose memory the ledger still has to release. Owned by
// UnreadyMessages.

#include <array>
#include <cstdint>
#include <list>
#include <map>
#include <utility>
#include <vector>

#include "base/lazy_container.h"
#include "node/queues/queue/queue_state.h"
#include "node/queues/queue/retry_delays.h"

namespace warren::broker {

class PurgedMessages {
 public:
  static constexpr MessageState kState = MessageState::purged;

  bool empty() const { return purges_.empty(); }
  void add(ReadyIndex ready, RetryDelays delayed) {
    purges_.push_back({std::move(ready), std::move(delayed)});
  }
  /// Returns true if messages are left.
  bool release_some(Ledger& ledger, TurnBudget& budget);
  template <class F>
  void each_in(Range range, const F& f) const {
    for (const Purge& purge : purges_) {
      purge.ready.each_in(range.first, range.end, [&](const Range& piece) { f({piece, kState}); });
      purge.delayed.each_in(range, [&](const Whereabouts& found) { f({found.range, kState}); });
    }
  }
  void dispose(Remains& remains);

 private:
  struct Purge {
    ReadyIndex ready;
    RetryDelays delayed;
  };

  LazyContainer<std::list<Purge>> purges_;
};

/// Collects the positions that a purge leaves, in any order. Consumers that take turns hold no
/// neighbours, so sorting their messages would take too long.
class StayingPositions {
 public:
  void add(Position p) {
    if (p / kPagePositions != page_number_) turn_to(p / kPagePositions);
    (*page_)[p % kPagePositions / 64] |= std::uint64_t{1} << (p % 64);
  }
  /// Returns these positions and `ranges` as ascending ranges that do not touch.
  std::vector<Range> joined_with(std::vector<Range> ranges) const;

 private:
  static constexpr Position kPagePositions = 4096;
  using Page = std::array<std::uint64_t, kPagePositions / 64>;

  void turn_to(Position number) { page_ = &pages_[page_number_ = number]; }

  std::map<Position, Page> pages_;
  Position page_number_{0};
  Page* page_{&pages_[0]};
};

}  // namespace warren::broker
