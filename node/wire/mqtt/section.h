#pragma once
// The native section of a stored MQTT message: what the routing key and the AMQP properties cannot
// express. A message that needs none of it has no section.
// Shape: u8 flags (QoS in bits 0 and 1, retain in bit 2), topic and publisher with u16 lengths,
// then the properties to the end.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "node/wire/mqtt/properties.h"

namespace warren::mqtt {

struct Section {
  std::uint8_t qos{0};
  bool retain{false};
  std::string_view topic;      ///< empty if the routing key gives the topic
  std::string_view publisher;  ///< its client id, if it has a subscription with no-local
  Properties properties;       ///< encode_section() keeps only kForwardedProperties
};

void encode_section(const Section& section, std::string& out);
/// Returns nothing for malformed bytes.
std::optional<Section> decode_section(std::string_view bytes);

}  // namespace warren::mqtt
