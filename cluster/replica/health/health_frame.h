#pragma once
// The frames with which nodes probe their links and report their vitals. Pure.

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "cluster/replica/health/link_meter.h"
#include "cluster/replica/health/vitals.h"

namespace warren::replica {

struct HealthFrame {
  enum class Kind : std::uint8_t { probe, echo, report };

  Kind kind{Kind::probe};
  std::uint64_t cluster{0};
  raft::NodeId to{};
  Millis sent_ms{0};                  ///< of a probe and its echo, on the clock of the prober
  ProbePath path{ProbePath::queues};  ///< of a probe and its echo
  Vitals vitals{};                    ///< of a report

  bool operator==(const HealthFrame&) const = default;
};

bool is_health_frame(std::string_view bytes);
std::string encode_health_frame(const HealthFrame& frame);
/// Ignores trailing bytes, which a later release may add. Errors: corruption, unsupported.
Result<HealthFrame> decode_health_frame(std::string_view bytes);

}  // namespace warren::replica
