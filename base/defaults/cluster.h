#pragma once
// The defaults of the membership, the metadata and the links between nodes.

#include <cstdint>
#include <string_view>

#include "base/defaults/infinity.h"

namespace warren::defaults {

inline constexpr std::int64_t kDiscoveryRetryLimit = 10;
inline constexpr std::int64_t kDiscoveryRetryIntervalMs = 500;
inline constexpr std::int64_t kFoundingWaitMs = 10'000;
inline constexpr std::int64_t kForceBootWaitMs = 30'000;
inline constexpr std::int64_t kConnectTimeoutMs = 2'000;
inline constexpr std::int64_t kClockSkewMaxMs = 30'000;
inline constexpr std::int64_t kMetadataTimeoutMs = 30'000;
inline constexpr std::int64_t kStatusTimeoutMs = 1'000;
inline constexpr std::int64_t kStopTimeoutMs = 30'000;
inline constexpr std::int64_t kForgetRamNodesAfterMs = kInfinity;
inline constexpr bool kReplaceLostIdentity = false;
inline constexpr std::string_view kPartitionHandling = "ignore";

}  // namespace warren::defaults
