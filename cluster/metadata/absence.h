#pragma once
// Decides when the exclusive and transient queues of an absent node are deleted.

#include <algorithm>

#include "base/clock.h"

namespace warren::metadata {

struct AbsenceLimits {
  Millis suspect_max_ms;   ///< silence after which a node counts as down
  Millis net_ticktime_ms;  ///< silence after which its clients count as gone, too
};

/// A process that has ended has lost its connections and these queues, so the queue names are freed
/// at once for clients that reconnect to another node. A node that is merely silent may be frozen
/// or partitioned from this node only, with its clients still connected, so its queues are kept
/// until the time limits have passed.
constexpr bool queues_ended(Millis away, bool process_ended, const AbsenceLimits& limits) {
  return process_ended || away >= std::max(limits.suspect_max_ms, limits.net_ticktime_ms);
}

}  // namespace warren::metadata
