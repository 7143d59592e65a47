#pragma once
// The table of a queue's messages that are not ready. It owns them, and says where a position is.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <type_traits>

#include "node/queues/queue/dead_letter_sender.h"
#include "node/queues/queue/disposal/purged_messages.h"
#include "node/queues/queue/once/open_commits.h"
#include "node/queues/queue/retry_delays.h"
#include "node/queues/queue/returns/return_backlog.h"
#include "node/queues/queue/unready/holder_table.h"
#include "node/queues/queue/unready/withheld_messages.h"

namespace warren::broker {

/// Each state has a *place*, which is the container that suits it. Only each_place() lists them.
/// The templates take the states that matter; without any, they cover all live messages.
/// Invariant: a live message is either ready or in exactly one place.
class MessagePlaces {
 public:
  static constexpr Range kAllPositions{0, ~Position{0}};

  /// Calls `f(Whereabouts)` for the messages of the range, in no order.
  template <MessageState... States, class F>
  void each_in(Range range, const F& f) const {
    const auto visit = [&f](const Whereabouts& found) { f(found); };
    each_place<States...>(*this, [&](const auto& place) { place.each_in(range, visit); });
  }
  template <MessageState... States>
  std::optional<Whereabouts> find(Position p) const {
    std::optional<Whereabouts> found;
    each_in<States...>({p, p + 1}, [&found](const Whereabouts& place) { found = place; });
    return found;
  }
  /// The held messages have no count of their own; see unacknowledged().
  template <MessageState... States>
  std::uint64_t count() const {
    std::uint64_t sum = 0;
    each_place<States...>(*this, [&sum](const auto& place) { sum += place.count(); });
    return sum;
  }
  /// The highest possible position if there is no such message.
  template <MessageState... States>
  Position lowest() const {
    Position low = kAllPositions.end;
    each_place<States...>(*this,
                          [&low](const auto& place) { low = std::min(low, place.lowest()); });
    return low;
  }
  /// The messages that count as ready, although some of them cannot be delivered yet.
  std::uint64_t waiting_count() const {
    return state_.ready.count() + count<MessageState::retrying, MessageState::withheld>();
  }
  /// The sums of the held and the returning messages.
  const Unacknowledged& unacknowledged() const { return unacked_; }
  HolderTable& holders() { return holders_; }
  const HolderTable& holders() const { return holders_; }
  const IntervalSet& withheld() const { return withheld_.positions; }
  DeadLetterSender& dead_letters() { return dead_letters_; }
  OpenCommits& commits() { return commits_; }
  const ReturnBacklog& returns() const { return returns_; }

  std::size_t memory_bytes() const;
  void shrink();
  void dispose(Remains& remains);
  void check_invariants() const;

 protected:
  MessagePlaces(QueueState& state, Departures& departures, const Consumers& consumers)
      : state_(state),
        dead_letters_(state),
        returns_(state, departures, consumers),
        commits_(state) {}

  template <MessageState... States, class Self, class F>
  static void each_place(Self& self, const F& f) {
    const auto visit = [&f](auto& place) {
      constexpr MessageState kState = std::remove_cvref_t<decltype(place)>::kState;
      if constexpr (sizeof...(States) == 0 ? kState != MessageState::purged
                                           : ((kState == States) || ...))
        f(place);
    };
    visit(self.holders_);
    visit(self.returns_);
    visit(self.retries_);
    visit(self.withheld_);
    visit(self.dead_letters_);
    visit(self.commits_);
    visit(self.purged_);
  }
  /// As each_place(), but also visits the purged messages.
  template <class Self, class F>
  static void each_container(Self& self, const F& f) {
    each_place(self, f);
    each_place<MessageState::purged>(self, f);
  }

  QueueState& state_;
  Unacknowledged unacked_;
  HolderTable holders_;
  RetryDelays retries_;
  WithheldMessages withheld_;
  DeadLetterSender dead_letters_;
  ReturnBacklog returns_;
  OpenCommits commits_;
  PurgedMessages purged_;
};

}  // namespace warren::broker
