#pragma once
// Finds the oldest message of a queue, and judges whether the queue is stuck. Pure.

#include <cstdint>

#include "node/queues/queue/accounting/queue_history.h"
#include "node/queues/queue/served_queue.h"

namespace warren::broker {

class Dispatcher;
struct Holder;
struct QueueState;

/// The time without progress after which a queue is stuck, unless a policy sets `stuck-after`.
inline constexpr Millis kDefaultStuckAfterMs = 60'000;

/// A view of one queue for one call. Its notes are in the queue's QueueHistory.
class QueueWatch {
 public:
  explicit QueueWatch(Dispatcher& dispatcher);

  /// Fills in the counters, the account and the progress. It reads nothing from disc.
  void report(QueueStats& stats) const;
  /// See ServedQueue::review. Returns true if QueueStats::progress has changed since the last
  /// review.
  bool review(ReviewReads& reads);
  /// Call when a body has arrived from disc.
  void on_read();

 private:
  /// Returns 0 if the queue has no message.
  Position oldest_position() const;
  /// Notes the arrival of the message. Returns false if its body is not in memory.
  bool note_oldest(Position p) const;
  void note_progress() const;
  void read_oldest(Position p, ReviewReads& reads);
  QueueProgress judge(Position oldest, StallEvidence& evidence) const;
  Parking parking() const;
  Stall find_stall(Millis age_ms, StallEvidence& evidence) const;
  bool has_looping_message() const;
  bool is_live(Position p) const;
  /// The holder that has kept messages for the longest time without settling one.
  const Holder* longest_idle_holder() const;

  Dispatcher& dispatcher_;
  QueueState& state_;
  QueueHistory* const history_;  ///< null if the queue has never had a message
  const Millis now_, patience_ms_;
};

}  // namespace warren::broker
