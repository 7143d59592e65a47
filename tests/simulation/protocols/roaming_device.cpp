#include "tests/simulation/protocols/roaming_device.h"

#include <algorithm>
#include <set>
#include <utility>

#include "node/broker/broker.h"
#include "node/protocols/mqtt/bindings.h"

namespace warren::simulation {

namespace {

constexpr Micros kProbeGap = 500'000;
constexpr std::uint32_t kRoamerCleanStart = 0x02, kRoamerWillWithQos2 = 0x14;

/// The body of CONNECT up to its properties. The keep-alive interval is 0.
std::string connect_head(bool v5, std::uint32_t flags) {
  std::string body;
  mqtt::put_string(body, "MQTT");
  mqtt::put_number(body, v5 ? 5 : 4, 1);
  mqtt::put_number(body, flags, 1);
  mqtt::put_number(body, 0, 2);
  return body;
}

}  // namespace

RoamingDevice::RoamingDevice(MqttDevice::Shared& shared, std::string id, bool may_persist)
    : shared_(shared), world_(shared.world), id_(std::move(id)), may_persist_(may_persist) {}

void RoamingDevice::act() {
  constexpr Micros kPatience = 3'500'000;
  if (!socket_) return dial();
  if (!socket_->is_served() && !shared_.restless) return leave(true);  // Its node has lost power.
  if (world_.now() - heard_at_ > kPatience) return leave(true);
  if (shared_.restless && world_.prng.chance(1, 100)) return leave(world_.prng.chance(3, 4));
  if (!accepted_ || world_.now() - pinged_at_ < kProbeGap) return;
  pinged_at_ = world_.now();
  socket_->send(device_packet(mqtt::PacketType::pingreq, 0, {}));
}

void RoamingDevice::lose_connection() {
  absent_ = true;
  if (!socket_) return;
  if (accepted_ && !will_.empty()) {
    ++shared_.counts["due wills"];
    shared_.checker.promised(will_);
  }
  leave(false);
}

std::string RoamingDevice::pending() const {
  if (!subscribed_ && !absent_) return id_ + " is not subscribed";
  for (const Former& former : former_)
    if (former.socket->is_served())
      return fmt::format("{} still has a former connection on n{}", id_, former.socket->node());
  for (int node = 1; !absent_ && node <= shared_.network.nodes(); ++node) {
    const auto probed = probed_at_.find(std::to_string(node));
    if (probed == probed_at_.end() || world_.now() - probed->second > 2 * kProbeGap)
      return fmt::format("{} on n{} gets nothing through n{}", id_, socket_->node(), node);
  }
  return disagreement();
}

std::string RoamingDevice::disagreement() const {
  for (const bool acknowledged : {false, true}) {
    const std::string name = broker::mqtt_session_queue(id_, acknowledged);
    std::set<metadata::QueueUid> uids;
    shared_.network.each_broker([&](const broker::Broker& broker) {
      const metadata::QueueDef* def = broker.catalogue().find_queue("/", name);
      uids.insert(def == nullptr ? 0 : def->uid);
    });
    if (uids.size() > 1) return "the nodes disagree on the queue " + name;
  }
  return "";
}

// ---- the connection

void RoamingDevice::dial() {
  if (absent_) return;
  socket_ = shared_.network.dial(
      shared_.make_session,
      {[this](std::string_view bytes) { on_bytes(bytes); }, [this] { leave(false); }});
  if (!socket_) return;
  ++connections_;
  std::erase_if(former_, [](const Former& former) { return !former.socket->is_served(); });
  is_contested_ = !std::ranges::all_of(former_, &Former::was_accepted);
  const auto is_out_of_reach = [](const Former& former) { return !former.socket->undisturbed(); };
  if (std::ranges::any_of(former_, is_out_of_reach)) ++shared_.counts["moves from disturbed nodes"];
  heard_at_ = world_.now();
  send_connect();
}

void RoamingDevice::send_connect() {
  v5_ = world_.prng.chance(2, 3);
  const bool persists = may_persist_ && world_.prng.chance(1, 3);
  will_ = world_.prng.chance(1, 3) ? fmt::format("will-{}-{}", id_, connections_) : "";
  world_.trace("{} connects to n{}, persistent {}, will '{}'", id_, socket_->node(), persists,
               will_);
  ++shared_.counts[persists ? "persistent sessions" : "clean sessions"];
  std::string body = connect_head(
      v5_, (persists ? 0 : kRoamerCleanStart) | (will_.empty() ? 0 : kRoamerWillWithQos2));
  if (v5_) {
    std::string properties;
    mqtt::put_property(properties, mqtt::PropertyId::session_expiry, persists ? 3'600U : 0U);
    put_varint(body, properties.size());
    body += properties;
  }
  mqtt::put_string(body, id_);
  if (!will_.empty()) {
    if (v5_) put_varint(body, 0);
    mqtt::put_string(body, "wills/" + id_);
    mqtt::put_string(body, will_);
    shared_.checker.sent(will_, {"wills/" + id_, 2, false, world_.now()});
  }
  socket_->send(device_packet(mqtt::PacketType::connect, 0, body));
}

/// The QoS decides which of the session's two queues is declared.
void RoamingDevice::subscribe() {
  std::string body;
  mqtt::put_number(body, 1, 2);
  if (v5_) put_varint(body, 0);
  mqtt::put_string(body, kProbeTopic);
  mqtt::put_number(body, world_.prng.chance(1, 3) ? 1 : 0, 1);
  socket_->send(device_packet(mqtt::PacketType::subscribe, 2, body));
}

void RoamingDevice::leave(bool silent) {
  world_.trace("{} leaves n{}{}", id_, socket_->node(), silent ? " silently" : "");
  socket_->close(silent);
  former_.push_back({std::exchange(socket_, nullptr), accepted_});
  accepted_ = subscribed_ = false;
  input_.clear();
  probed_at_.clear();
}

void RoamingDevice::on_bytes(std::string_view bytes) {
  heard_at_ = world_.now();
  input_ += bytes;
  while (!input_.empty()) {
    mqtt::FieldReader in(input_);
    const std::uint8_t first = in.u8();
    const std::string body(in.take(in.varint()));
    if (in.verdict()) return;  // The rest of the packet is on its way.
    input_.erase(0, input_.size() - in.rest().size());
    on_packet(static_cast<mqtt::PacketType>(first >> 4), first & 15, mqtt::FieldReader(body));
  }
}

void RoamingDevice::on_packet(mqtt::PacketType type, std::uint8_t flags, mqtt::FieldReader in) {
  constexpr std::uint8_t kHighestQos = 2;
  if (type == mqtt::PacketType::connack) {
    in.u8();
    if (in.u8() != 0) return leave(false);
    accepted_ = true;
    subscribe();
  } else if (type == mqtt::PacketType::suback) {
    in.u16();
    if (v5_) in.take(in.varint());
    if (in.u8() > kHighestQos) return leave(false);
    subscribed_ = true;
  } else if (type == mqtt::PacketType::publish) {
    if ((flags & 6) != 0) throw Violation{"qos-is-kept", id_ + " got a probe with a packet id"};
    in.string();
    if (v5_) in.take(in.varint());
    probed_at_[std::string(in.rest())] = world_.now();
    ++shared_.counts["probes"];
  } else if (type == mqtt::PacketType::disconnect) {
    if (static_cast<mqtt::Reason>(in.u8()) == mqtt::Reason::session_taken_over && !is_contested_)
      throw Violation{"newest-stays", id_ + " has lost its client id to a former connection"};
    leave(false);
  }
}

// ---- probes

ProbePublisher::ProbePublisher(MqttDevice::Shared& shared, int node)
    : shared_(shared), node_(node) {
  shared_.world.after(kProbeGap, [this] { publish(); });
}

void ProbePublisher::publish() {
  shared_.world.after(kProbeGap, [this] { publish(); });
  if (!socket_ || !socket_->is_served()) {
    socket_ =
        shared_.network.dial_to(node_, shared_.make_session, {[](std::string_view) {}, [] {}});
    if (!socket_) return;
    std::string connect = connect_head(false, kRoamerCleanStart);
    mqtt::put_string(connect, fmt::format("probe{}", node_));
    socket_->send(device_packet(mqtt::PacketType::connect, 0, connect));
  }
  std::string body;
  mqtt::put_string(body, kProbeTopic);
  socket_->send(device_packet(mqtt::PacketType::publish, 0, body + std::to_string(node_)));
}

}  // namespace warren::simulation
