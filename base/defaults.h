#pragma once
// All defaults that the option table shares with a structure. This file defines those that few
// sources need. A widely included header includes only its parts from base/defaults/.

#include <cstdint>
#include <string_view>

#include "base/defaults/broker.h"
#include "base/defaults/cluster.h"
#include "base/defaults/infinity.h"
#include "base/defaults/node.h"
#include "base/defaults/replication.h"
#include "base/defaults/silence.h"

namespace warren::defaults {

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
inline constexpr std::int64_t kAuthCacheTtlMs = 15'000;
inline constexpr std::int64_t kAuthHttpRequestTimeoutMs = 15'000;
inline constexpr std::int64_t kAuthHttpConnectionTimeoutMs = 15'000;
inline constexpr std::int64_t kLdapPort = 389;
inline constexpr std::int64_t kOauthKeyRefreshMs = 300'000;
inline constexpr std::string_view kUser = "guest";
inline constexpr std::string_view kPassword = "guest";
inline constexpr std::string_view kVhost = "/";
inline constexpr bool kAuthCacheRefusals = false;
inline constexpr std::string_view kAuthHttpMethod = "get";
inline constexpr std::int64_t kLdapPoolSize = 64;
inline constexpr std::string_view kLdapUserDnPattern = "${username}";
inline constexpr bool kOauthVerifyAudience = true;
inline constexpr bool kOauthRequireExpiry = false;

// The cluster
inline constexpr std::string_view kKubernetesScheme = "https";
inline constexpr std::int64_t kKubernetesPort = 443;

// Monitoring and management
inline constexpr bool kManagementWebsocket = true;

}  // namespace warren::defaults
