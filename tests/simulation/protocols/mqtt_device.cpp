#include "tests/simulation/protocols/mqtt_device.h"

#include <algorithm>
#include <utility>

namespace warren::simulation {

using mqtt::PacketType;

namespace {

constexpr std::uint32_t kDeviceKeepAliveS = 3;
constexpr Micros kDevicePingGap = 1'000'000, kDevicePatience = 5'000'000;
constexpr std::size_t kDeviceWindow = 4;
constexpr std::uint8_t kFirstErrorCode = 0x80;

std::string device_acknowledgement(PacketType type, std::uint16_t id) {
  std::string body;
  mqtt::put_number(body, id, 2);
  return device_packet(type, type == PacketType::pubrel ? 2 : 0, body);
}

}  // namespace

std::string device_packet(PacketType type, std::uint8_t flags, const std::string& body) {
  std::string packet(1, static_cast<char>(static_cast<int>(type) << 4 | flags));
  put_varint(packet, body.size());
  return packet + body;
}

MqttDevice::MqttDevice(Shared& shared, Role role, std::string id, std::uint8_t qos)
    : shared_(shared),
      world_(shared.world),
      role_(role),
      id_(std::move(id)),
      qos_(qos),
      v5_(world_.prng.chance(1, 2)) {}

void MqttDevice::act() {
  if (!socket_) return dial();
  if (world_.now() - heard_at_ > kDevicePatience) return end_connection(false, true);
  if (shared_.restless && world_.prng.chance(1, 40)) return hang_up();
  if (!accepted_) return;
  if (!answers_.empty()) socket_->send(std::exchange(answers_, {}));
  if (world_.now() - pinged_at_ >= kDevicePingGap) {
    pinged_at_ = world_.now();
    send(PacketType::pingreq, 0, {});
  }
  if (role_ == Role::publisher && outgoing_.size() < kDeviceWindow &&
      (shared_.restless ? world_.prng.chance(1, 2) : allowed_ > 0))
    publish_next();
}

std::string MqttDevice::pending() const {
  if (role_ == Role::visitor) return socket_ ? id_ + " is still connected" : "";
  if (!accepted_) return id_ + " cannot connect";
  if (role_ != Role::publisher && !subscribed_) return id_ + " waits for SUBACK";
  if (!unreleased_.empty()) return id_ + " waits for PUBREL of " + unreleased_.begin()->second;
  if (!outgoing_.empty()) return id_ + " waits for an answer to " + outgoing_.front().body;
  return role_ == Role::publisher && allowed_ > 0 ? id_ + " has more to publish" : "";
}

// ---- the connection

void MqttDevice::dial() {
  if (world_.now() < away_until_ || (role_ == Role::visitor && connections_ > 0) ||
      (receives() && shared_.subscribers_away))
    return;
  socket_ = shared_.network.dial(shared_.make_session,
                                 {[this](std::string_view bytes) { on_bytes(bytes); },
                                  [this] { end_connection(false, true); }});
  if (!socket_) return;
  ++connections_;
  dialled_at_ = heard_at_ = pinged_at_ = world_.now();
  world_.trace("{} connects for the {}. time", id_, connections_);
  send_connect();
}

void MqttDevice::send_connect() {
  constexpr std::uint32_t kCleanStart = 0x02, kWillWithQos2 = 0x14;
  will_ = role_ == Role::reader ? "" : fmt::format("will-{}-{}", id_, connections_);
  std::string body, properties;
  mqtt::put_string(body, "MQTT");
  mqtt::put_number(body, v5_ ? 5 : 4, 1);
  mqtt::put_number(body, (is_stored() ? 0 : kCleanStart) | (will_.empty() ? 0 : kWillWithQos2), 1);
  mqtt::put_number(body, kDeviceKeepAliveS, 2);
  const auto seconds = [this] { return static_cast<std::uint32_t>(world_.prng.below(3)); };
  if (role_ != Role::reader)
    mqtt::put_property(properties, mqtt::PropertyId::session_expiry,
                       is_stored() ? 3'600 : seconds());
  put_properties(body, properties);
  mqtt::put_string(body, id_);
  if (!will_.empty()) {
    properties.clear();
    mqtt::put_property(properties, mqtt::PropertyId::will_delay, seconds());
    put_properties(body, properties);
    mqtt::put_string(body, "wills/" + id_);
    mqtt::put_string(body, will_);
    shared_.checker.sent(will_, {"wills/" + id_, 2, false, dialled_at_});
  }
  send(PacketType::connect, 0, body);
}

void MqttDevice::hang_up() {
  if (!socket_) return;
  if (!accepted_ || world_.prng.chance(2, 3)) return end_connection(world_.prng.chance(1, 2), true);
  send(PacketType::disconnect, 0, {});
  // The will is still published if the node fails before it has recorded the DISCONNECT.
  constexpr Micros kRecorded = 500'000;
  world_.after(kRecorded, [this, socket = socket_, will = will_] {
    if (will.empty() || !socket->all_read() || !socket->undisturbed()) return;
    ++shared_.counts["withdrawn wills"];
    shared_.checker.withdrawn(will);
  });
  end_connection(false, false);
}

void MqttDevice::end_connection(bool silent, bool leaves_will) {
  world_.trace("{} leaves{}{}", id_, silent ? " silently" : "", leaves_will ? "" : " in order");
  if (role_ == Role::visitor && accepted_ && leaves_will) {
    ++shared_.counts["due wills"];
    shared_.checker.promised(will_);
  }
  for (const Outgoing& message : outgoing_)
    if (!message.released) shared_.checker.interrupted(message.body);
  std::exchange(socket_, nullptr)->close(silent);
  accepted_ = false;
  input_.clear();
  answers_.clear();
  if (role_ == Role::reader) subscribed_ = false;
  away_until_ = world_.now() + (world_.prng.chance(1, 8) ? world_.prng.between(0, 3'000'000) : 0);
}

// ---- sending

void MqttDevice::send(PacketType type, std::uint8_t flags, const std::string& body) {
  socket_->send(device_packet(type, flags, body));
}

void MqttDevice::put_properties(std::string& body, const std::string& list) const {
  if (!v5_) return;
  put_varint(body, list.size());
  body += list;
}

void MqttDevice::subscribe() {
  std::string body;
  mqtt::put_number(body, 1, 2);
  put_properties(body);
  mqtt::put_string(body, role_ == Role::member ? "$share/group/#" : "#");
  if (role_ == Role::subscriber) shared_.checker.subscribes(id_);
  mqtt::put_number(body, qos_, 1);
  send(PacketType::subscribe, 2, body);
}

/// The lowest free packet id is used, so that a stale record of an id would lose a message.
void MqttDevice::publish_next() {
  std::uint16_t id = 1;
  while (std::ranges::count(outgoing_, id, &Outgoing::id) != 0) ++id;
  const auto qos = static_cast<std::uint8_t>(1 + world_.prng.below(2));
  outgoing_.push_back({fmt::format("{}-{}", id_, ++published_), id, qos, world_.prng.chance(1, 5)});
  const Outgoing& message = outgoing_.back();
  if (allowed_ > 0) --allowed_;
  shared_.checker.sent(message.body, {topic(), qos, message.retain, dialled_at_});
  send_publish(message, false);
}

void MqttDevice::send_publish(const Outgoing& message, bool dup) {
  world_.trace("{} publishes {} id {} QoS {}", id_, message.body, message.id, message.qos);
  std::string body;
  mqtt::put_string(body, topic());
  mqtt::put_number(body, message.id, 2);
  put_properties(body);
  const int flags = (dup ? 8 : 0) | message.qos << 1 | (message.retain ? 1 : 0);
  send(PacketType::publish, static_cast<std::uint8_t>(flags), body + message.body);
}

// ---- receiving

void MqttDevice::on_bytes(std::string_view bytes) {
  heard_at_ = world_.now();
  input_ += bytes;
  while (!input_.empty()) {
    mqtt::FieldReader in(input_);
    const std::uint8_t first = in.u8();
    const std::string body(in.take(in.varint()));
    if (in.verdict()) return;  // The rest of the packet is on its way.
    input_.erase(0, input_.size() - in.rest().size());
    on_packet(static_cast<PacketType>(first >> 4), first & 15, mqtt::FieldReader(body));
  }
}

void MqttDevice::on_packet(PacketType type, std::uint8_t flags, mqtt::FieldReader in) {
  if (type == PacketType::pingresp) return;
  if (type == PacketType::disconnect) return end_connection(false, true);
  if (type == PacketType::publish) return on_publish(flags, in);
  if (type == PacketType::connack) {
    const bool present = in.u8() != 0;
    return on_connack(present, in.u8());
  }
  const std::uint16_t id = in.u16();
  if (type == PacketType::suback) {
    if (v5_) in.take(in.varint());
    if (in.u8() != qos_) return end_connection(false, true);
    subscribed_ = true;
    if (role_ == Role::subscriber) shared_.checker.subscribed(id_, world_.now());
    if (role_ == Role::member) shared_.checker.joined(world_.now());
  } else if (type == PacketType::pubrel) {
    world_.trace("{} gets PUBREL {}", id_, id);
    unreleased_.erase(id);
    answers_ += device_acknowledgement(PacketType::pubcomp, id);
  } else {
    on_answer(type, id, !in.at_end() && in.u8() >= kFirstErrorCode);
  }
}

void MqttDevice::on_connack(bool present, std::uint8_t code) {
  world_.trace("{} gets CONNACK {}", id_, code);
  if (code != 0) return end_connection(false, true);
  // An earlier CONNECT without an answer may have made the session.
  const bool may_exist = is_stored() && connections_ > 1;
  if (present ? !may_exist : has_session_)
    throw Violation{"session-present", fmt::format("{} was told {}", id_, present)};
  accepted_ = true;
  has_session_ = is_stored();
  if (present) ++shared_.counts["resumed sessions"];
  if (receives() && !subscribed_) subscribe();
  for (const Outgoing& message : outgoing_) {
    ++shared_.counts["repeated publishes"];
    if (message.released)
      socket_->send(device_acknowledgement(PacketType::pubrel, message.id));
    else
      send_publish(message, true);
  }
}

void MqttDevice::on_publish(std::uint8_t flags, mqtt::FieldReader in) {
  const std::string topic(in.string());
  const auto qos = static_cast<std::uint8_t>(flags >> 1 & 3);
  const std::uint16_t id = in.u16();
  if (v5_) in.take(in.varint());
  const MqttChecker::Delivery delivery{std::string(in.rest()), qos, id, (flags & 8) != 0};
  world_.trace("{} gets {} id {} flags {}", id_, delivery.body, id, flags);
  const bool retained = (flags & 1) != 0;
  const auto in_use = unreleased_.find(id);
  const std::string held = in_use == unreleased_.end() ? "" : in_use->second;
  if (role_ == Role::reader && retained) {
    ++shared_.counts["retained messages"];
    shared_.checker.found_retained(topic, delivery.body);
  } else if (role_ == Role::subscriber && !retained) {
    ++shared_.counts[delivery.dup ? "repeated deliveries" : "deliveries"];
    shared_.checker.received(id_, delivery, held);
  } else if (role_ == Role::subscriber) {
    ++shared_.counts[delivery.dup ? "repeated retained deliveries" : "retained deliveries"];
    shared_.checker.received_retained(id_, delivery, held);
  } else if (role_ == Role::member) {
    ++shared_.counts[delivery.dup ? "repeated shared deliveries" : "shared deliveries"];
    shared_.checker.received_shared(id_, delivery, held,
                                    [socket = socket_] { return socket->undisturbed(); });
  }
  if (qos == 2) unreleased_.emplace(id, delivery.body);
  answers_ += device_acknowledgement(qos == 2 ? PacketType::pubrec : PacketType::puback, id);
}

void MqttDevice::on_answer(PacketType type, std::uint16_t id, bool refused) {
  const auto message = std::ranges::find(outgoing_, id, &Outgoing::id);
  if (message == outgoing_.end() || type != (message->qos == 1   ? PacketType::puback
                                             : message->released ? PacketType::pubcomp
                                                                 : PacketType::pubrec))
    throw Violation{"one-answer", fmt::format("{} got a packet of type {} for the packet id {}",
                                              id_, static_cast<int>(type), id)};
  world_.trace("{} gets answer {} to {}{}", id_, static_cast<int>(type), message->body,
               refused ? ", refused" : "");
  if (type != PacketType::pubcomp && refused) {
    shared_.checker.interrupted(message->body);
    if (!shared_.restless) ++allowed_;  // A refusal is no progress.
  } else if (type != PacketType::pubcomp) {
    ++shared_.counts["acknowledged publishes"];
    shared_.checker.promised(message->body);
  }
  if (type != PacketType::pubrec || refused) return void(outgoing_.erase(message));
  message->released = true;
  answers_ += device_acknowledgement(PacketType::pubrel, id);
}

}  // namespace warren::simulation
