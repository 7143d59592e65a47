#pragma once
// Topic names and topic filters, and their translation to and from routing keys.
// Source: MQTT 5.0, 4.7 and 4.8.

#include <optional>
#include <string>
#include <string_view>

namespace warren::mqtt {

/// Neither of these checks the encoding.
bool valid_topic(std::string_view topic);
bool valid_filter(std::string_view filter);

/// Requires: both are valid.
bool matches(std::string_view filter, std::string_view topic);

inline bool is_shared(std::string_view filter) { return filter.starts_with("$share/"); }
/// Returns the filter behind "$share/<group>/", or nothing if the group or the filter is invalid.
/// Requires: is_shared().
std::optional<std::string_view> shared_filter(std::string_view filter);

/// Translates a topic or a filter: "/" becomes "." and "+" becomes "*".
std::string to_routing_key(std::string_view topic);
/// Whether to_filter() or to_topic() restores the original from its routing key.
bool survives_translation(std::string_view topic);
/// Translates a binding key: "." becomes "/" and "*" becomes "+".
std::string to_filter(std::string_view key);
/// Translates a routing key. Bytes that a topic must not contain become "_", and an empty key
/// becomes "/", because a client must disconnect when it receives an invalid topic.
void to_topic(std::string_view key, std::string& topic);

/// Cuts a text to at most `bytes`, between two characters.
std::string_view cut_text(std::string_view text, std::size_t bytes);

}  // namespace warren::mqtt
