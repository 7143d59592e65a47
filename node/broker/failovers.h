#pragma once
// The counters of queue leader changes, for operators.

#include <array>
#include <cstdint>
#include <deque>
#include <string>

#include "base/clock.h"
#include "base/durations.h"

namespace warren::broker {

enum class FailoverCause : std::uint8_t {
  moved,    ///< the former leader is up, but handed over or lost its majority
  died,     ///< the former leader's connection broke
  silent,   ///< its connection stayed open but silent
  stalled,  ///< its disc stalled, so it handed over
};
constexpr const char* failover_cause_name(FailoverCause cause) {
  switch (cause) {
    case FailoverCause::moved: return "moved";
    case FailoverCause::died: return "died";
    case FailoverCause::silent: return "silent";
    case FailoverCause::stalled: return "stalled";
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
  std::array<std::uint64_t, 4> counts_{};
  std::array<Durations, 4> times_;
};

}  // namespace warren::broker
