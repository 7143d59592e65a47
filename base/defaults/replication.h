#pragma once
// The defaults of Raft groups and their replicas.

#include <cstdint>

namespace warren::defaults {

inline constexpr std::int64_t kRebuildRate = 50 << 20;
inline constexpr std::int64_t kFsyncTransferMs = 500;
inline constexpr std::int64_t kPeerHeartbeatMs = 100;
inline constexpr std::int64_t kSuspectMinMs = 400;
inline constexpr std::int64_t kLeaseMs = 300;
inline constexpr std::int64_t kPeerWindow = 32 << 20;
inline constexpr std::int64_t kAppendBytes = 256 << 10;
inline constexpr std::int64_t kSnapshotChunk = 1 << 20;
inline constexpr std::int64_t kDemotionPeriodMs = 45'000;

}  // namespace warren::defaults
