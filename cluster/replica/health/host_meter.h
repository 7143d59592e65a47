#pragma once
// Measures this node's syncs, reads and event loop. Pure.

#include <optional>

#include "cluster/replica/health/delay_window.h"
#include "cluster/replica/health/vitals.h"

namespace warren::replica {

/// Syncs are measured only while a probing write is under way. A busy node therefore takes as many
/// samples as an idle one, and is not judged by the slowest of its many syncs.
class HostMeter {
 public:
  struct Sample {
    Millis stalled_ms{0};    ///< as storage::Committer::stalled_ms
    Millis read_ms{0};       ///< as in HealthOptions
    Millis processor_ms{0};  ///< as in HealthOptions
  };

  /// Call every 20 ms.
  void tick(const Sample& sample, Millis now);
  /// Returns true if the caller is to make a synced write now, and then to call end_probe().
  bool begin_probe(Millis now);
  void end_probe(Millis now);
  /// The time that a sync takes at present.
  Millis sync_ms() const;
  /// Has only the fields that this class measures.
  Vitals vitals() const;

 private:
  DelayWindow syncs_, reads_, pauses_, lags_;
  std::optional<Millis> probe_ms_;  ///< the longest stall during the probe that is under way
  Millis last_probe_ms_{0};
  Millis probe_at_{0};
  Millis ticked_at_{0};
  Sample last_;
};

}  // namespace warren::replica
