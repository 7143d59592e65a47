#pragma once
// The parts of the pipes' protocol that a node of an earlier release may lack. This is the only
// place that knows the numbers of the versions.

#include <cstdint>

namespace warren::broker::pipe {

/// The version that this release offers in its hello.
inline constexpr std::uint8_t kLatestVersion = 8;

/// The value is the first version that has the capability.
enum class Capability : std::uint8_t {
  active_consumers = 2,
  conditional_deletion = 2,
  counted_grants = 2,
  settlement_receipts = 2,
  shared_blocks = 3,
  memory_reports = 4,
  gap_notices = 5,
  refusal_reasons = 5,
  return_counts = 5,
  consumer_refusals = 6,  ///< the errors consumer_silent and no_memory
  delivery_limits = 6,
  unconfirmed_publishes = 6,
  hand_over = 7,  ///< without it, the forms of earlier_releases.h apply
  deadlines = 8,
};

constexpr bool includes(std::uint8_t version, Capability capability) {
  return version >= static_cast<std::uint8_t>(capability);
}

}  // namespace warren::broker::pipe
