#pragma once
// The defaults of the settings that a structure also starts with. The option table and the
// structures of all layers take them from here, so that the simulator runs with the shipped values.
// Units: sizes are in bytes, and the name of a time ends with its unit.

#include <cstdint>
#include <limits>
#include <string_view>

namespace warren::defaults {

inline constexpr std::int64_t kInfinity = std::numeric_limits<std::int64_t>::max();

/// For a field in which 0 means "no limit" or "never".
constexpr std::int64_t finite_or_zero(std::int64_t value) { return value == kInfinity ? 0 : value; }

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
inline constexpr std::int64_t kOutputBuffer = 512 << 10;
inline constexpr std::int64_t kPublishWindow = 1 << 20;
inline constexpr std::int64_t kUnauthenticatedConnections = 4'096;
inline constexpr std::string_view kTlsVerify = "verify_none";
inline constexpr bool kTlsFailIfNoPeerCert = false;
inline constexpr bool kTlsHonorCipherOrder = true;
inline constexpr bool kTcpNodelay = true;
inline constexpr bool kTcpKeepalive = false;
inline constexpr bool kProxyProtocol = false;
inline constexpr std::int64_t kOutageWaitMs = 60'000;

// MQTT, STOMP and the stream protocol
inline constexpr std::int64_t kLoginTimeoutMs = 10'000;
inline constexpr std::int64_t kMqttPrefetch = 10;
inline constexpr std::int64_t kMqttMaxSessionExpiryS = 86'400;
inline constexpr std::int64_t kMqttTopicAliasMaximum = 16;
inline constexpr std::int64_t kMqttMaxPacketUnauthenticated = 64 << 10;
inline constexpr std::int64_t kMqttMaxPacketAuthenticated = 16 << 20;
inline constexpr std::int64_t kMqttMailboxSoftLimit = 200;
inline constexpr std::int64_t kMqttStateBytes = 256 << 20;
inline constexpr std::int64_t kStompMaxFrameSize = 4 << 20;
inline constexpr std::int64_t kStreamFrameMax = 1 << 20;
inline constexpr std::int64_t kStreamHeartbeatS = 60;
inline constexpr std::int64_t kWebMaxConnections = kInfinity;
inline constexpr std::int64_t kWebMaxFrameSize = kInfinity;
inline constexpr std::int64_t kWebIdleTimeoutMs = kInfinity;
inline constexpr bool kSslCertLogin = false;
inline constexpr std::string_view kTopicExchange = "amq.topic";
inline constexpr bool kMqttAllowAnonymous = true;
inline constexpr bool kMqttDisconnectOnUnauthorized = true;
inline constexpr bool kMqttAnnotatesClientId = false;
inline constexpr bool kStompNackRequeue = true;
inline constexpr bool kStompImplicitConnect = false;
inline constexpr bool kStompHideServerInfo = false;
inline constexpr std::string_view kWebStompFrame = "text";
inline constexpr bool kWebStompHttpAuth = false;

// Logins and permissions
inline constexpr std::int64_t kPasswordMinLength = 8;
inline constexpr std::int64_t kPermissionCache = 64;
inline constexpr std::int64_t kRegexMatchLimit = 20'000;
inline constexpr std::int64_t kAuthCacheTtlMs = 15'000;
inline constexpr std::int64_t kAuthHttpRequestTimeoutMs = 15'000;
inline constexpr std::int64_t kAuthHttpConnectionTimeoutMs = 15'000;
inline constexpr std::int64_t kLdapPort = 389;
inline constexpr std::int64_t kOauthKeyRefreshMs = 300'000;
inline constexpr std::string_view kUser = "guest";
inline constexpr std::string_view kPassword = "guest";
inline constexpr std::string_view kVhost = "/";
inline constexpr std::string_view kCertLoginSanType = "dns";
inline constexpr bool kAuthCacheRefusals = false;
inline constexpr std::string_view kAuthHttpMethod = "get";
inline constexpr std::int64_t kLdapPoolSize = 64;
inline constexpr std::string_view kLdapUserDnPattern = "${username}";
inline constexpr bool kOauthVerifyAudience = true;
inline constexpr bool kOauthRequireExpiry = false;

// Queues
inline constexpr std::int64_t kMaxMessageSize = 128 << 20;
inline constexpr std::int64_t kConsumerTimeoutMs = 1'800'000;
inline constexpr std::int64_t kClusterQueueLimit = 1'000'000;
inline constexpr std::int64_t kClusterExchangeLimit = kInfinity;
inline constexpr std::int64_t kVhostMax = kInfinity;
inline constexpr std::int64_t kQuorumInitialSize = 3;
inline constexpr std::int64_t kReplicas = 3;
inline constexpr std::int64_t kReplicaReplaceAfterMs = 600'000;
inline constexpr std::int64_t kRebalanceAfterMs = 60'000;
inline constexpr std::int64_t kRebuildRate = 50 << 20;
inline constexpr std::int64_t kMinConfirmDiscs = 1;
inline constexpr std::int64_t kConsumerGraceMs = 15'000;
inline constexpr std::int64_t kQueueMemory = 16 << 20;
inline constexpr std::int64_t kQueuesMemory = 256 << 20;
inline constexpr std::int64_t kManualMoveHoldMs = 3'600'000;
inline constexpr std::int64_t kConsumerPrefetch = 0;
inline constexpr std::string_view kQueueType = "classic";
inline constexpr std::string_view kLeaderLocator = "client-local";
inline constexpr std::string_view kConfirmAfter = "majority-disc";
inline constexpr bool kHoldRunawayQueues = true;
inline constexpr bool kShovelPredeclared = false;

// Storage
inline constexpr std::int64_t kFsyncDeadlineMs = 2'000;
inline constexpr std::int64_t kFsyncTransferMs = 500;
inline constexpr std::int64_t kJournalBytes = 64 << 20;
inline constexpr std::int64_t kStoreWriteBuffer = 16 << 20;
inline constexpr std::int64_t kStoreBlockCache = 16 << 20;
inline constexpr std::int64_t kScrubIntervalMs = 604'800'000;

// The cluster
inline constexpr std::int64_t kDiscoveryRetryLimit = 10;
inline constexpr std::int64_t kDiscoveryRetryIntervalMs = 500;
inline constexpr std::int64_t kFoundingWaitMs = 10'000;
inline constexpr std::int64_t kForceBootWaitMs = 30'000;
inline constexpr std::int64_t kPeerHeartbeatMs = 100;
inline constexpr std::int64_t kSuspectMinMs = 400;
inline constexpr std::int64_t kSuspectMaxMs = 3'000;
inline constexpr std::int64_t kLeaseMs = 300;
inline constexpr std::int64_t kNetTicktimeS = 60;
inline constexpr std::int64_t kConnectTimeoutMs = 2'000;
inline constexpr std::int64_t kClockSkewMaxMs = 30'000;
inline constexpr std::int64_t kPeerWindow = 32 << 20;
inline constexpr std::int64_t kAppendBytes = 256 << 10;
inline constexpr std::int64_t kSnapshotChunk = 1 << 20;
inline constexpr std::int64_t kMetadataTimeoutMs = 30'000;
inline constexpr std::int64_t kStatusTimeoutMs = 1'000;
inline constexpr std::int64_t kDemotionPeriodMs = 45'000;
inline constexpr std::int64_t kStopTimeoutMs = 30'000;
inline constexpr std::int64_t kHookTimeoutMs = 30'000;
inline constexpr std::int64_t kDrainSpreadS = 0;
inline constexpr std::int64_t kForgetRamNodesAfterMs = kInfinity;
inline constexpr bool kReplaceLostIdentity = false;
inline constexpr std::string_view kNodeType = "disc";
inline constexpr std::string_view kDiscoveryBackend = "classic_config";
inline constexpr std::string_view kKubernetesScheme = "https";
inline constexpr std::int64_t kKubernetesPort = 443;
inline constexpr std::string_view kPartitionHandling = "ignore";
inline constexpr std::string_view kCompatLevel = "3.10";

// Monitoring and management
inline constexpr std::int64_t kMemoryWatermarkPercent = 40;
inline constexpr std::int64_t kMemoryMonitorIntervalMs = 1'000;
inline constexpr std::int64_t kStatisticsIntervalMs = 5'000;
inline constexpr std::int64_t kCorsMaxAgeS = 1'800;
inline constexpr std::int64_t kLoginSessionTimeoutMin = 480;
inline constexpr std::string_view kAlarmScope = "cluster";
inline constexpr bool kDisableStats = false;
inline constexpr bool kDisableBasicAuth = false;
inline constexpr bool kOperatorPoliciesLocked = false;
inline constexpr bool kReplicaOperationsLocked = false;
inline constexpr bool kManagementWebsocket = true;
inline constexpr bool kMetricsNeedLogin = false;
inline constexpr bool kMetricsPerObject = false;
inline constexpr bool kSkipUnchangedDefinitions = false;

}  // namespace warren::defaults
