#pragma once
// Measures on the steady clock how long this node has seen each session without a connection.
// Pure. Owner: SessionEnds.

#include <cstddef>
#include <cstdint>
#include <map>

#include "base/clock.h"

namespace warren::broker::mqtt_state {

/// A timer is named by the revision with which its session went offline. The Sweeper reads the
/// timers of all offline sessions in rounds, and a timer that a round has not read is dropped. The
/// budget of the sessions therefore bounds the timers too.
class OfflineTimers {
 public:
  explicit OfflineTimers(const Clock& clock) : clock_(clock) {}

  /// Returns the time since the first call with this revision. A timer that shows less than
  /// `least_ms` is first set forward to that.
  Millis read(std::uint64_t revision, Millis least_ms = 0);
  /// Drops up to `most` unread timers. Returns false when none is left, and begins a new round.
  bool drop_unread(std::size_t most);

 private:
  const Clock& clock_;
  std::map<std::uint64_t, Millis> read_, unread_;  ///< the steady times at which they started
};

}  // namespace warren::broker::mqtt_state
