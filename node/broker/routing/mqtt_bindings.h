#pragma once
// The bindings of MQTT subscriptions. A topic exchange matches them against a message's topic by
// MQTT's rules, and all its other bindings against the routing key.

#include <string>
#include <string_view>

#include "cluster/metadata/session_queues.h"
#include "node/broker/routing/topic.h"
#include "node/message/message.h"

namespace warren::broker::routing {

using metadata::kMqttQueuePrefix;
/// The binding argument with the filter, if the binding key does not determine it.
inline constexpr std::string_view kMqttFilterArgument = "x-mqtt-filter";

/// The topic for routing an MQTT message whose routing key determines its topic. A message without
/// any topic comes from another protocol. No message has this topic, because it is a wildcard.
inline constexpr std::string_view kMqttTopicOfKey = "+";

std::string mqtt_filter_of(std::string_view key, const FieldTable& arguments);
/// Returns the filter that a binding of an MQTT queue matches, spelled as a binding key of any
/// length. Topic permissions are written in that spelling.
std::string key_of_matched_filter(std::string_view key, const FieldTable& arguments);
/// Returns the routing key of the topic under which MQTT subscribers get a message with `key`.
std::string key_of_delivered_topic(std::string_view key);
/// Routing with this topic finds the queues of the members of a shared subscription. No message has
/// such a topic, because it begins with U+0000.
std::string mqtt_members_topic(std::string_view shared_filter);
/// Whether `key` is the routing key that an MQTT message with this topic is published with.
bool is_key_of_mqtt_topic(std::string_view key, std::string_view topic);
/// Returns the topic for routing a stored message again with `key`. It is empty if the key
/// determines the topic, or has replaced it.
std::string_view mqtt_topic_of(const MessageView& message, std::string_view key);

/// Whether the queue belongs to one session, whose expiry decides when it is deleted.
inline bool is_mqtt_session_queue(const metadata::QueueDef& def) {
  return def.name.starts_with(kMqttQueuePrefix) &&
         (def.name.ends_with("qos0") || def.name.ends_with("qos1"));
}
inline bool is_mqtt_qos0_queue(const metadata::QueueDef& def) {
  return def.exclusive && is_mqtt_session_queue(def) && def.name.ends_with('0');
}

/// The matcher of a topic exchange. Filters and topics are rewritten into words, so that the same
/// kind of trie serves both.
class TopicExchangeMatcher final : public Matcher {
 public:
  bool add(const BindingRef& binding) override;
  bool remove(const BindingRef& binding) override;
  void route(const RouteInput& input, Matches& out) override;
  void each(const UseBinding& use) const override;

 private:
  TopicMatcher keys_, filters_;
  /// The filters that contain dots once more, with a level for each part. A routing key from
  /// another protocol cannot tell a dot from a slash, so it matches both.
  TopicMatcher dotted_filters_;
};

}  // namespace warren::broker::routing
