#pragma once
// The counters of queue leader changes, for operators.

#include <array>
#include <cstdint>
#include <deque>
#include <string>

#include "base/clock.h"
#include "base/durations.h"
#include "node/queues/view/former_leader.h"

namespace warren::broker {

inline constexpr std::array kFailoverCauses{FailoverCause::moved, FailoverCause::died,
                                            FailoverCause::silent, FailoverCause::stalled,
                                            FailoverCause::deposed};
constexpr const char* failover_cause_name(FailoverCause cause) {
  switch (cause) {
    case FailoverCause::moved: return "moved";
    case FailoverCause::died: return "died";
    case FailoverCause::silent: return "silent";
    case FailoverCause::stalled: return "stalled";
    case FailoverCause::deposed: return "deposed";
  }
  return "unknown";
}

struct Failover {
  Millis wall_ms{0};
  std::string vhost, queue, from, to;
  FailoverCause cause{FailoverCause::moved};
  Millis unavailable_ms{0};  ///< from the last sign of the former leader until the queue was served
  std::uint64_t term{0};     ///< the term in which `to` took over
};

/// Owner: the broker's thread. The timeline has the history.
class Failovers {
 public:
  static constexpr std::size_t kRecentMax = 256;
  struct Recent {
    Millis wall_ms{0};
    std::string vhost;
  };

  /// Counts a takeover by this node.
  void add(const Failover& failover) {
    ++counts_[static_cast<std::size_t>(failover.cause)];
    times_[static_cast<std::size_t>(failover.cause)].add_us(failover.unavailable_ms * 1000);
    saw(failover);
  }
  /// Notes a takeover by any node, after which the sums of its virtual host are uncertain.
  void saw(const Failover& failover) {
    if (recent_.size() == kRecentMax) recent_.pop_back();
    recent_.push_front({failover.wall_ms, failover.vhost});
  }
  /// Order: the newest first.
  const std::deque<Recent>& recent() const { return recent_; }
  std::uint64_t count(FailoverCause cause) const {
    return counts_[static_cast<std::size_t>(cause)];
  }

  /// The times for which queues were unavailable.
  const Durations& times(FailoverCause cause) const {
    return times_[static_cast<std::size_t>(cause)];
  }

 private:
  std::deque<Recent> recent_;
  std::array<std::uint64_t, kFailoverCauses.size()> counts_{};
  std::array<Durations, kFailoverCauses.size()> times_;
};

}  // namespace warren::broker
