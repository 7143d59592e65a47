#pragma once
// Decides which probes of one link are padded, and keeps their results. Without them, a path that
// drops large packets or has little bandwidth would look healthy while it has no traffic. Pure.

#include <cstddef>
#include <optional>

#include "base/clock.h"

namespace warren::replica {

class LargeProbes {
 public:
  /// The padding of the probe that is sent now; mostly 0. `is_suspect`: a finding covers the link.
  std::size_t take_padding(bool is_suspect, Millis now);
  /// The echo of a later probe also ends the wait, because the large one has then been lost.
  void on_echo(Millis sent_ms, Millis now);
  /// The shorter of the last two round trips while the link is suspect; otherwise 0.
  Millis round_trip_ms() const { return round_trip_ms_; }

 private:
  bool is_suspect_{false};
  std::optional<Millis> sent_at_;
  std::optional<Millis> last_ms_;
  Millis round_trip_ms_{0};
  Millis next_at_{0};
};

}  // namespace warren::replica
