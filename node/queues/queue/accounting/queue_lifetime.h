#pragma once
// Decides when a queue ends because nobody uses it: by x-expires, as an auto-delete queue, or as
// a remainder. Owned by the queue's Dispatcher.

#include <cstdint>

#include "base/clock.h"

namespace warren::broker {

class Dispatcher;

/// All times are steady times.
class QueueLifetime {
 public:
  QueueLifetime(Dispatcher& queue, Millis now) : queue_(queue), last_used_(now) {}

  /// Restarts the time of x-expires.
  void note_use();
  /// A client has declared the queue again.
  void note_declaration();
  /// Includes the consumers of absent nodes, which still exist for their clients.
  std::uint64_t consumer_count() const;
  /// Whether consumers are about to subscribe, so that no message should be dropped for them.
  bool expects_consumers() const;
  bool is_over() const;
  /// Asks the host to delete an auto-delete queue that has lost its last consumer.
  void end_if_unused();
  /// The dead letters and the commits that have not reached their targets.
  std::uint64_t owed_count() const;
  /// Whether there are such messages, or messages that are about to become dead letters.
  bool owes_messages() const;
  /// Drops the messages that a remainder does not owe, and asks for its deletion when it is empty.
  /// A sealed queue that is no remainder asks at once.
  void wind_up();
  /// The time at which on_timer() has work, or kNeverDue.
  Millis next_due() const;
  void on_timer();

 private:
  Dispatcher& queue_;
  Millis last_used_;
  Millis expiry_told_{0};  ///< when the queue was last reported as unused
};

}  // namespace warren::broker
