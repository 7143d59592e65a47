#pragma once
// Tells the messages that a restore has brought from the live ones, which it must not push
// out of a full queue. Owned by the queue's Departures.

#include <cstdint>

#include "node/queues/queue/interval_set.h"
#include "node/queues/queue/queue_state.h"

namespace warren::broker {

class HeldRing;

/// The records have the marks. This class only remembers what it has seen of them, so a new leader
/// comes to the same result by reading its ready messages. An unacknowledged message counts as live
/// unless its mark has been seen, and so does every message that is withheld or awaits a retry.
class RestoredMessages {
 public:
  enum class Live : std::uint8_t { none, some, unknown };

  RestoredMessages(QueueState& state, RestoreMark mark) : state_(state), mark_(mark) {}

  RestoreMark mark() const { return mark_; }
  /// These new messages have the mark.
  void note(Range positions);
  /// Whether a ready or unacknowledged message lacks the mark. After `unknown`, the search goes on
  /// in pump().
  Live find_live();
  void pump() {
    if (is_searching_) find_live();
  }

 private:
  void forget_departed();
  bool has_unmarked(const HeldRing& held) const;
  bool has_live_delivery() const;

  QueueState& state_;
  const RestoreMark mark_;
  IntervalSet marked_;
  Position live_{0};  ///< the last message that was found to lack the mark
  Cursor cursor_;
  bool is_searching_{false};
};

}  // namespace warren::broker
