#pragma once
// The defaults of a node's listeners, limits, store and management.

#include <cstdint>
#include <string_view>

#include "base/defaults/infinity.h"

namespace warren::defaults {

// Connections
inline constexpr std::int64_t kTlsDepth = 2;
inline constexpr std::int64_t kListenBacklog = 128;
inline constexpr std::int64_t kHeartbeatS = 60;
inline constexpr std::int64_t kFrameMax = 128 << 10;
inline constexpr std::int64_t kInitialFrameMax = 4'096;
inline constexpr std::int64_t kChannelMax = 2'047;
inline constexpr std::int64_t kChannelMaxPerNode = kInfinity;
inline constexpr std::int64_t kConnectionMax = kInfinity;
inline constexpr std::int64_t kConsumerMaxPerChannel = kInfinity;
inline constexpr std::int64_t kSessionMax = 64;
inline constexpr std::int64_t kLinkMax = 256;
inline constexpr std::int64_t kHandshakeTimeoutMs = 10'000;
inline constexpr std::int64_t kTlsHandshakeTimeoutMs = 5'000;
inline constexpr std::int64_t kLoginDelayMs = 3'000;
inline constexpr std::int64_t kCloseTimeoutMs = 30'000;
inline constexpr std::int64_t kReadBuffer = 256 << 10;
inline constexpr std::int64_t kPublishWindow = 1 << 20;
inline constexpr std::int64_t kUnauthenticatedConnections = 4'096;
inline constexpr std::string_view kTlsVerify = "verify_none";
inline constexpr bool kTlsFailIfNoPeerCert = false;
inline constexpr bool kTlsHonorCipherOrder = true;
inline constexpr bool kTcpNodelay = true;
inline constexpr bool kTcpKeepalive = false;
inline constexpr bool kProxyProtocol = false;
inline constexpr std::int64_t kOutageWaitMs = 60'000;

// Logins and permissions
inline constexpr std::int64_t kPasswordMinLength = 8;
inline constexpr std::string_view kCertLoginSanType = "dns";

// Queues
inline constexpr std::int64_t kClusterQueueLimit = 1'000'000;
inline constexpr std::int64_t kClusterExchangeLimit = kInfinity;
inline constexpr std::int64_t kVhostMax = kInfinity;
inline constexpr std::int64_t kQuorumInitialSize = 3;
inline constexpr std::int64_t kReplicas = 3;
inline constexpr std::int64_t kReplicaReplaceAfterMs = 600'000;
inline constexpr std::int64_t kRebalanceAfterMs = 60'000;
inline constexpr std::int64_t kManualMoveHoldMs = 3'600'000;
inline constexpr std::string_view kLeaderLocator = "client-local";
inline constexpr bool kShovelPredeclared = false;

// Storage
inline constexpr std::int64_t kStoreBlockCache = 16 << 20;
inline constexpr std::int64_t kScrubIntervalMs = 604'800'000;

// The cluster
inline constexpr std::int64_t kHookTimeoutMs = 30'000;
inline constexpr std::int64_t kDrainSpreadS = 0;
inline constexpr std::string_view kNodeType = "disc";
inline constexpr std::string_view kDiscoveryBackend = "classic_config";
inline constexpr std::string_view kCompatLevel = "3.10";

// Monitoring and management
inline constexpr std::int64_t kMemoryWatermarkPercent = 40;
inline constexpr std::int64_t kMemoryMonitorIntervalMs = 1'000;
inline constexpr std::int64_t kStatisticsIntervalMs = 5'000;
inline constexpr std::int64_t kCorsMaxAgeS = 1'800;
inline constexpr std::int64_t kLoginSessionTimeoutMin = 480;
inline constexpr bool kDisableStats = false;
inline constexpr bool kDisableBasicAuth = false;
inline constexpr bool kOperatorPoliciesLocked = false;
inline constexpr bool kReplicaOperationsLocked = false;
inline constexpr bool kMetricsNeedLogin = false;
inline constexpr bool kMetricsPerObject = false;
inline constexpr bool kSkipUnchangedDefinitions = false;

}  // namespace warren::defaults
