#include "node/migration/mqtt/client_packets.h"

#include <fmt/format.h>

#include <algorithm>

namespace warren::migration {

namespace {

std::string framed_packet(mqtt::PacketType type, int flags, std::string_view body) {
  std::string packet(1, static_cast<char>(static_cast<int>(type) << 4 | flags));
  put_varint(packet, body.size());
  return packet.append(body);
}

/// 0 unless the packet refuses something.
std::uint8_t refusal_code(mqtt::PacketType type, mqtt::FieldReader& body, mqtt::Version version) {
  constexpr std::uint8_t kFirstFailure = 128;
  if (type == mqtt::PacketType::connack) return static_cast<std::uint8_t>(body.u16());
  if (type == mqtt::PacketType::disconnect) return std::max(body.u8(), kFirstFailure);
  if (type != mqtt::PacketType::suback) return 0;
  body.u16();
  if (version == mqtt::Version::v5) body.take(body.varint());
  while (!body.at_end())
    if (const std::uint8_t code = body.u8(); code >= kFirstFailure) return code;
  return 0;
}

}  // namespace

Result<ServerPacket> decode_server_packet(std::string_view bytes, mqtt::Version version) {
  constexpr std::size_t kHeaderBytesMax = 5;
  mqtt::FieldReader in(bytes);
  const std::uint8_t first = in.u8();
  const std::size_t size = in.varint();
  if (in.verdict() && bytes.size() >= kHeaderBytesMax)
    return make_error(Errc::invalid_argument, in.verdict()->text);
  mqtt::FieldReader body(in.take(size));
  if (in.verdict()) return ServerPacket{};
  ServerPacket packet{bytes.size() - in.rest().size(), static_cast<mqtt::PacketType>(first >> 4)};
  // A routing key of another protocol may give an invalid topic, so only a retained message must be
  // valid.
  if (packet.type == mqtt::PacketType::publish)
    if (const auto violation =
            mqtt::decode_publish(first & 7, body.rest(), version, packet.publish)) {
      if (packet.publish.retain) return make_error(Errc::invalid_argument, violation->text);
      packet.type = mqtt::PacketType::reserved;
    }
  if (const unsigned code = refusal_code(packet.type, body, version); code != 0)
    return make_error(Errc::invalid_argument,
                      fmt::format("refused with MQTT reason code {}", code));
  if (body.verdict()) return make_error(Errc::invalid_argument, body.verdict()->text);
  return packet;
}

std::string connect_packet(mqtt::Version version, std::string_view client_id, std::string_view user,
                           std::string_view password) {
  constexpr std::uint32_t kCleanWithLogin = 0xC2, kKeepAliveS = 30;
  std::string body;
  mqtt::put_string(body, "MQTT");
  mqtt::put_number(body, static_cast<std::uint32_t>(version), 1);
  mqtt::put_number(body, kCleanWithLogin, 1);
  mqtt::put_number(body, kKeepAliveS, 2);
  if (version == mqtt::Version::v5) put_varint(body, 0);
  for (const std::string_view text : {client_id, user, password})
    mqtt::put_string(body, text.substr(0, mqtt::kStringMax));
  return framed_packet(mqtt::PacketType::connect, 0, body);
}

std::string filter_packet(mqtt::Version version, std::span<const std::string> filters,
                          std::optional<std::uint8_t> options) {
  std::string body;
  mqtt::put_number(body, options ? 1 : 2, 2);
  if (version == mqtt::Version::v5) put_varint(body, 0);
  for (const std::string& filter : filters) {
    mqtt::put_string(body, filter);
    if (options) mqtt::put_number(body, *options, 1);
  }
  return framed_packet(options ? mqtt::PacketType::subscribe : mqtt::PacketType::unsubscribe, 2,
                       body);
}

}  // namespace warren::migration
