#pragma once
// The names of the queues that keep messages for the sessions of MQTT and STOMP clients. They are
// the same as in RabbitMQ.

#include <string_view>

namespace warren::metadata {

inline constexpr std::string_view kMqttQueuePrefix = "mqtt-subscription-";
inline constexpr std::string_view kStompQueuePrefix = "stomp-subscription-";
/// Ends the name of the queue that the members of a shared MQTT subscription consume together.
inline constexpr const char* kMqttSharedSuffix = "/shared";

inline bool is_session_queue_name(std::string_view name) {
  return name.starts_with(kMqttQueuePrefix) || name.starts_with(kStompQueuePrefix);
}

}  // namespace warren::metadata
