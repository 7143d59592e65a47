#pragma once
// The client's side of the MQTT packets that the migration uses. Pure.

#include <span>
#include <string>
#include <string_view>

#include "base/result.h"
#include "node/wire/mqtt/packets.h"

namespace warren::migration {

struct ServerPacket {
  std::size_t size{0};  ///< 0 = more bytes are needed
  mqtt::PacketType type{};
  mqtt::Publish publish{};  ///< points into the input
};

/// Decodes the first packet of any bytes. Errors: invalid_argument, also for a packet with which
/// the server refuses something.
Result<ServerPacket> decode_server_packet(std::string_view bytes, mqtt::Version version);

/// Asks for a clean session.
std::string connect_packet(mqtt::Version version, std::string_view client_id, std::string_view user,
                           std::string_view password);
/// SUBSCRIBE with these options for each filter, or UNSUBSCRIBE without any.
std::string filter_packet(mqtt::Version version, std::span<const std::string> filters,
                          std::optional<std::uint8_t> options);

}  // namespace warren::migration
