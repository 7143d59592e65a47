#include "node/migration/mqtt/mqtt_link.h"

#include <fmt/format.h>

#include <array>
#include <utility>

#include "node/migration/mqtt/session_queues.h"

namespace warren::migration {

MqttLink::MqttLink(Context& context, const std::string& url, const std::string& vhost,
                   OnMessage on_message)
    : env_(context.env),
      version_(has_mqtt5(*context.estate) ? mqtt::Version::v5 : mqtt::Version::v311),
      url_(url),
      on_message_(std::move(on_message)),
      heard_at_(env_.steady_ms()),
      pinged_at_(heard_at_) {
  Source node = context.record.source;
  node.addresses["mqtt"] = {url};
  const std::string client_id = fmt::format("{}{:x}", kOwnPrefix, env_.random());
  output_.append(connect_packet(version_, client_id, vhost + ":" + node.user, node.password));
  link_ = env_.connect(*this, OldBroker(env_, node).uri("mqtt", vhost), client_id);
}

MqttLink::~MqttLink() {
  constexpr std::string_view kDisconnect("\xE0\0", 2);
  output_.append(kDisconnect);
  link_->close();
}

void MqttLink::tick() {
  constexpr std::string_view kPing("\xC0\0", 2);
  constexpr Millis kPingMs = 10'000, kSilenceMs = 40'000;
  if (!error_.empty()) return;
  link_->tick();
  const Millis now = env_.steady_ms();
  if (now - heard_at_ > kSilenceMs) return on_failed("the node does not answer");
  if (now - pinged_at_ < kPingMs) return;
  pinged_at_ = now;
  output_.append(kPing);
  flush();
}

void MqttLink::listen() {
  constexpr std::uint8_t kRetainAsPublished = 8;
  const std::array<std::string, 1> all{"#"};
  output_.append(filter_packet(
      version_, all, version_ == mqtt::Version::v5 ? kRetainAsPublished : std::uint8_t{0}));
  ++awaited_;
  flush();
}

/// RabbitMQ sends the retained messages after SUBACK, and before it reads the next packet.
void MqttLink::ask(std::span<const std::string> topics) {
  output_.append(filter_packet(version_, topics, std::uint8_t{1}));
  output_.append(filter_packet(version_, topics, std::nullopt));
  awaited_ += 2;
  flush();
}

void MqttLink::retain(mqtt::Publish message) {
  constexpr std::uint16_t kAboveFilterIds = 0x8000;
  message.retain = true;
  message.id = ++published_ | kAboveFilterIds;
  mqtt::write_publish(output_, version_, message, nullptr);
}

void MqttLink::flush() {
  if (is_connected_ && error_.empty() && !output_.empty()) link_->send();
}

void MqttLink::on_connected() {
  is_connected_ = true;
  flush();
  link_->receive();
}

void MqttLink::on_failed(const std::string& why) {
  if (error_.empty()) error_ = fmt::format("{}: {}", url_, why);
}

void MqttLink::on_bytes(std::string_view bytes) {
  using Type = mqtt::PacketType;
  if (!error_.empty()) return;
  heard_at_ = env_.steady_ms();
  std::string_view rest = input_.append(bytes);
  for (;;) {
    const auto packet = decode_server_packet(rest, version_);
    if (!packet) return on_failed(packet.error().text);
    if (packet->size == 0) break;
    rest.remove_prefix(packet->size);
    if (packet->type == Type::connack || packet->type == Type::suback ||
        packet->type == Type::unsuback)
      if (--awaited_ < 0) return on_failed("the node has sent an unexpected answer");
    if (packet->type != Type::publish) continue;
    if (packet->publish.qos != 0)
      mqtt::write_acknowledgement(output_, version_, Type::puback, {packet->publish.id});
    on_message_(packet->publish);
  }
  if (rest.size() != input_.size()) std::string(rest).swap(input_);
  flush();
}

}  // namespace warren::migration
