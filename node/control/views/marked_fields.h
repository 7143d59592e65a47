#pragma once
// The fields in the answers of control methods that come from messages, from the audit log or from
// the connections of other users. The HTTP API shows them only to users who may read their source
// (node/http/server/disclosure.h). A new field of that kind needs a row here. Pure.

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

namespace warren::server {

enum class FieldSource : std::uint8_t {
  routing_key,       ///< of a message that the row's `user` has sent to the row's `exchange`
  mqtt_topic,        ///< of a message for the exchange of MQTT
  queue_message,     ///< an audited change has named messages of the queue `name`
  exchange_message,  ///< an audited change has named messages of the exchange `name`
  connection,        ///< of the row's `user`
  audit,             ///< another part of the audit log that only administrators see
  log_lines,         ///< an array of lines, among which are those of the audit log
};

struct MarkedField {
  std::string_view method;
  std::string_view key;  ///< in a row, in the `details` of a row, or in the result
  FieldSource source;
};

/// The rows of list_events apply to list_audit_events too.
inline constexpr auto kMarkedFields = std::to_array<MarkedField>({
    {"list_unroutable", "routing_key", FieldSource::routing_key},
    {"list_unroutable", "connection", FieldSource::connection},
    {"list_mqtt_sessions", "will_topic", FieldSource::mqtt_topic},
    {"list_events", "address", FieldSource::connection},
    {"list_events", "client", FieldSource::connection},
    {"list_events", "ids", FieldSource::queue_message},
    {"list_events", "message_ids", FieldSource::exchange_message},
    {"list_events", "filter", FieldSource::audit},
    {"list_events", "line", FieldSource::audit},
    {"log_tail", "lines", FieldSource::log_lines},
});

inline bool is_marked_in_events(std::string_view key) {
  return std::ranges::any_of(kMarkedFields, [key](const MarkedField& field) {
    return field.method == "list_events" && field.key == key;
  });
}

}  // namespace warren::server
