#include "node/protocols/mqtt/waiting_input.h"

#include "node/clients/waiting_frames.h"

namespace warren::broker {

std::size_t MqttWaitingInput::keep(std::string_view bytes, std::size_t missing) {
  const std::size_t offered = bytes.size();
  if (bytes_.empty()) missing_ = missing;
  while (!bytes.empty() && !is_full()) {
    if (missing_ == 0) {
      mqtt::FixedHeader header;
      const bool is_valid = !mqtt::decode_header(bytes, version_, header);
      if (is_valid && header.header_size == 0) break;
      if (is_valid && header.type == mqtt::PacketType::pingreq && header.body_size == 0) {
        mqtt::write_pingresp(session_.output());
        bytes.remove_prefix(header.header_size);
        continue;
      }
      ends_connection_ = !is_valid || header.type == mqtt::PacketType::disconnect;
      if (is_valid && ends_connection_) disconnect_size_ = header.body_size;
      missing_ = is_valid ? header.packet_size() : bytes.size();
    }
    const std::string_view part = bytes.substr(0, missing_);
    bytes_.append(part);
    missing_ -= part.size();
    bytes.remove_prefix(part.size());
  }
  charge_.set(session_.broker().memory().account(MemoryUse::unread_input), bytes_.capacity());
  return offered - bytes.size();
}

/// Behind DISCONNECT, a read would find the end of the socket, and the kept packets would be lost.
bool MqttWaitingInput::is_full() const {
  return (ends_connection_ && missing_ == 0) || bytes().size() >= waiting_bytes_max(session_);
}

std::optional<mqtt::Disconnect> MqttWaitingInput::disconnect() const {
  if (!disconnect_size_ || missing_ != 0 || bytes().size() < *disconnect_size_) return std::nullopt;
  mqtt::Disconnect packet;
  const std::string_view body = bytes().substr(bytes().size() - *disconnect_size_);
  if (mqtt::decode_disconnect(body, version_, packet)) return std::nullopt;
  return packet;
}

void MqttWaitingInput::remove_prefix(std::size_t count) {
  removed_ += count;
  if (removed_ < bytes().size()) return;
  bytes_.erase(0, removed_);
  removed_ = 0;
}

}  // namespace warren::broker
