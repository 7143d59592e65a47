#pragma once
// Measures how long small messages to one peer are delayed, by probes that the peer echoes. Pure.

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "cluster/replica/health/delay_window.h"
#include "cluster/replica/health/large_probes.h"
#include "cluster/replica/health/vitals.h"

namespace warren::replica {

/// The traffic that a probe travels with. Each has a connection that may stall by itself.
enum class ProbePath : std::uint8_t { queues, metadata };

class LinkMeter {
 public:
  void on_probe_sent(ProbePath path, Millis now);
  /// An echo also stands for the earlier probes of its path, which may have been lost.
  void on_echo(ProbePath path, Millis sent_ms, Millis now);
  void on_bytes_received(std::size_t bytes) { received_ += bytes; }
  /// Call every 20 ms.
  void tick(bool is_up, Millis now);
  LargeProbes& large_probes() { return large_; }
  LinkVitals vitals() const;

 private:
  bool is_flapping(Millis now) const;
  Millis wait_ms(ProbePath path, Millis now) const;

  std::array<std::vector<Millis>, 2> unanswered_;  ///< when the probes of each path were sent
  std::array<Millis, 4> round_trips_{};            ///< the newest first
  LargeProbes large_;
  DelayWindow delays_;
  bool is_up_{false};
  Millis changed_at_{0};   ///< when `is_up_` last changed
  int quick_failures_{0};  ///< how often in a row the link failed soon after it had come up
  std::size_t received_{0};
  Millis counting_since_{0};
  Millis busy_until_{0};
};

}  // namespace warren::replica
