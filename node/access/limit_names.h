#pragma once
// The names of the limits that virtual hosts and users can have. Pure.

#include <array>
#include <string_view>

namespace warren::access {

inline constexpr const char* kMaxConnections = "max-connections";
inline constexpr const char* kMaxChannels = "max-channels";
inline constexpr const char* kMaxQueues = "max-queues";
inline constexpr const char* kMaxPublishRate = "max-publish-rate";
inline constexpr const char* kMaxPublishByteRate = "max-publish-byte-rate";
inline constexpr const char* kMaxStoredBytes = "max-stored-bytes";
inline constexpr const char* kMaxMqttSessions = "max-mqtt-sessions";
inline constexpr const char* kMaxRetainedMessages = "max-retained-messages";

inline constexpr std::array<std::string_view, 7> kVhostLimitNames{
    kMaxConnections, kMaxQueues,       kMaxPublishRate,     kMaxPublishByteRate,
    kMaxStoredBytes, kMaxMqttSessions, kMaxRetainedMessages};
inline constexpr std::array<std::string_view, 4> kUserLimitNames{
    kMaxConnections, kMaxChannels, kMaxPublishRate, kMaxPublishByteRate};

}  // namespace warren::access
