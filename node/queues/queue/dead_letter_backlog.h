#pragma once
// Dead letters that a queue keeps for a long time, because no queue takes them. Owned by a queue's
// Dispatcher.

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "node/queues/queue/held.h"
#include "node/queues/queue/interval_set.h"
#include "node/queues/queue/ledger.h"

namespace warren::broker {

/// Stores positions as ranges, so that a million consecutive messages cost as much memory as one.
/// Refused dead letters share one retry time.
class DeadLetterBacklog {
 public:
  struct Entry {
    Position position{0};
    DeathReason reason{DeathReason::rejected};
    std::uint8_t failed_times{0};  ///< 0: it has not been sent yet
  };

  /// Adds a dead letter that has not been sent yet.
  void add(const Held& held, DeathReason reason);
  /// Adds a dead letter that was refused. The first one of a round sets the round's steady time.
  /// Requires: failed_times >= 1.
  void add_refused(const Held& held, DeathReason reason, std::uint8_t failed_times,
                   Millis retry_at);
  /// Begins the next round of retries, if its time has come and the last round is over.
  void advance(Millis now);
  /// Makes the next round of retries due.
  void hurry() { retry_at_ = retry_at_ == 0 ? 0 : 1; }
  /// The dead letter to send next: unsent ones come before retries, and the oldest comes first.
  std::optional<Entry> next() const;
  /// Removes what next() returned. `held` describes its message.
  void take(const Entry& entry, const Held& held);
  /// Counts a dead letter whose message has been logged since it was added.
  void count_as_logged(std::uint32_t body_bytes) {
    logged_.add(1, body_bytes);
    persistent_.add(1, body_bytes);
  }

  /// The steady time at which advance() begins a round; 0 = no round waits for its time.
  Millis retry_at() const { return is_empty(retrying_) ? retry_at_ : 0; }
  bool has_unsent() const { return !is_empty(unsent_); }
  /// The smallest range around the unsent dead letters. Requires: has_unsent().
  Range unsent_span() const;
  const Tally& all() const { return all_; }
  const Tally& logged() const { return logged_; }
  const Tally& persistent() const { return persistent_; }
  /// Calls `f(Range)` for every piece inside [first, end), in no order.
  template <class F>
  void each(Position first, Position end, const F& f) const {
    for (const ByReason* sets : {&unsent_, &retrying_, &refused_})
      for (const IntervalSet& set : *sets) set.each(first, end, f);
  }
  std::size_t memory_bytes() const;

 private:
  using ByReason = std::array<IntervalSet, 4>;
  static bool is_empty(const ByReason& sets);
  void insert(ByReason& sets, const Held& held, DeathReason reason);

  ByReason unsent_;
  ByReason retrying_;  ///< in the current round
  ByReason refused_;   ///< waiting for the next round
  Millis retry_at_{0};
  std::uint8_t failed_times_{0};  ///< the highest of all refused dead letters
  Tally all_, logged_, persistent_;
};

}  // namespace warren::broker
