#pragma once
// The MQTT topic of a message, and its translation to and from routing keys. Exchanges route by it,
// whichever protocol has published the message.

#include <cstddef>
#include <string>
#include <string_view>

namespace warren::mqtt {

inline bool is_shared(std::string_view filter) { return filter.starts_with("$share/"); }

/// Returns the topic in the native section of an MQTT message, which follows one byte of flags and
/// its own length. It is empty if the routing key gives the topic, or if the section is cut short.
std::string_view topic_of_section(std::string_view section);

/// Translates a topic or a filter: "/" becomes "." and "+" becomes "*".
std::string to_routing_key(std::string_view topic);
/// Whether to_filter() or to_topic() restores the original from its routing key.
bool survives_translation(std::string_view topic);
/// Translates a binding key: "." becomes "/" and "*" becomes "+".
std::string to_filter(std::string_view key);
/// Translates a routing key. Bytes that a topic must not contain become "_", and an empty key
/// becomes "/", because a client must disconnect when it receives an invalid topic.
void to_topic(std::string_view key, std::string& topic);

}  // namespace warren::mqtt
