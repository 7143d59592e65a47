#pragma once
// The history of queue leader changes, for operators.

#include <array>
#include <cstdint>
#include <deque>
#include <string>
#include <utility>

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

/// Owner: the broker's thread. Only the latest failovers are kept, but all are counted.
class Failovers {
 public:
  void add(Failover failover) {
    ++counts_[static_cast<std::size_t>(failover.cause)];
    times_[static_cast<std::size_t>(failover.cause)].add_us(failover.unavailable_ms * 1000);
    if (last_.size() == kKept) last_.pop_back();
    last_.push_front(std::move(failover));
  }
  /// Records a takeover by another node. That node counts the takeover itself, but forgets it when
  /// it stops.
  void saw(Failover failover) {
    if (seen_.size() == kKept) seen_.pop_back();
    seen_.push_front(std::move(failover));
  }
  /// The takeovers by this node, newest first.
  const std::deque<Failover>& last() const { return last_; }
  /// The takeovers by other nodes, newest first.
  const std::deque<Failover>& seen() const { return seen_; }
  std::uint64_t count(FailoverCause cause) const {
    return counts_[static_cast<std::size_t>(cause)];
  }

  /// The times for which queues were unavailable.
  const Durations& times(FailoverCause cause) const {
    return times_[static_cast<std::size_t>(cause)];
  }

 private:
  static constexpr std::size_t kKept = 1'000;
  std::deque<Failover> last_, seen_;
  std::array<std::uint64_t, 4> counts_{};
  std::array<Durations, 4> times_;
};

}  // namespace warren::broker
