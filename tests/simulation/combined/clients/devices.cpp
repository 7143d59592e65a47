#include <algorithm>
#include <utility>

#include "node/protocols/mqtt/mqtt.h"
#include "tests/simulation/combined/clients/outbox.h"
#include "tests/simulation/combined/clients/roles.h"
#include "tests/simulation/protocols/mqtt_device.h"

namespace warren::simulation::combined {
namespace {

using mqtt::PacketType;

constexpr std::uint8_t kQos1Flag = 0x02, kDupFlag = 0x08, kRetainFlag = 0x01;

class Device : public Client {
 public:
  Device(Scene& scene, std::string client_id)
      : Client(scene, std::move(client_id),
               [](broker::Broker& broker, broker::SessionDriver& driver, broker::PeerInfo peer) {
                 static const broker::MqttOptions options;
                 return broker::make_mqtt_session(broker, driver, std::move(peer), options);
               }) {}

 protected:
  bool is_accepted() const { return machine() != nullptr && is_accepted_; }
  virtual bool may_have_lost_session() const { return false; }
  virtual void on_accepted() = 0;
  virtual void on_packet(PacketType type, std::uint8_t flags, mqtt::FieldReader fields) = 0;
  virtual void work() = 0;

 private:
  void on_connected() override {
    constexpr std::uint32_t kVersion311 = 4, kKeepAliveS = 120;
    input_.clear();
    is_accepted_ = false;
    heard_at_ = pinged_at_ = world_.now();
    std::string body;
    mqtt::put_string(body, "MQTT");
    mqtt::put_number(body, kVersion311, 1);
    mqtt::put_number(body, 0, 1);  // no clean session, will or login
    mqtt::put_number(body, kKeepAliveS, 2);
    mqtt::put_string(body, name());
    send(device_packet(PacketType::connect, 0, body));
  }

  void on_bytes(std::string_view bytes) override {
    heard_at_ = world_.now();
    for (input_ += bytes; !input_.empty() && machine() != nullptr;) {
      mqtt::FieldReader in(input_);
      const std::uint8_t first = in.u8();
      const std::string body(in.take(in.varint()));
      if (in.verdict()) return;  // The rest of the packet is on its way.
      input_.erase(0, input_.size() - in.rest().size());
      if (const auto type = static_cast<PacketType>(first >> 4); type == PacketType::connack)
        on_connack(body.at(0) != 0, body.at(1) == 0);
      else
        on_packet(type, first & 15, mqtt::FieldReader(body));
    }
  }

  void on_connack(bool is_session_present, bool is_success) {
    if (!is_success) return hang_up("CONNECT is refused");
    if (std::exchange(has_session_, true) && !is_session_present && !may_have_lost_session())
      throw Violation{"session-is-kept", name() + " has lost its session"};
    is_accepted_ = true;
    on_accepted();
  }

  void on_tick() override {
    if (world_.now() - heard_at_ > patience_) return hang_up("the node is silent");
    if (!is_accepted_) return;
    if (world_.now() - pinged_at_ > patience_ / 2) {
      pinged_at_ = world_.now();
      send(device_packet(PacketType::pingreq, 0, {}));
    }
    work();
  }

  void say_goodbye() override { send(device_packet(PacketType::disconnect, 0, {})); }

  std::string input_;
  bool is_accepted_{false}, has_session_{false};
  Micros heard_at_{0}, pinged_at_{0};
};

class PublishingDevice final : public Device {
 public:
  PublishingDevice(Scene& scene, const Flow& flow, const PublisherPlan& plan)
      : Device(scene, fmt::format("{}-device{}", flow.name, plan.keys.front())),
        flow_(flow),
        outbox_(scene, flow, plan) {}

 private:
  bool is_done() const override { return outbox_.is_empty(); }
  bool wants_connection() const override { return scene_.phase == Phase::traffic || !is_done(); }
  void on_accepted() override { outbox_.on_new_connection(); }
  bool retains() const { return flow_.discards == Discard::retained_messages; }

  void on_packet(PacketType type, std::uint8_t, mqtt::FieldReader fields) override {
    if (type != PacketType::puback) return;
    const std::uint16_t packet_id = fields.u16();
    outbox_.on_answer(numbers_.at(packet_id), false, true);
    if (retains()) history_.value_accesses[writes_.at(packet_id)].span.end = world_.now();
  }

  void work() override {
    if (outbox_.longest_wait() > patience_) return hang_up("it gets no PUBACK");
    while (const auto id = outbox_.take_next(connection_id_)) {
      const Message& message = history_.messages[*id];
      const auto packet_id = static_cast<std::uint16_t>(message.key + 1);
      numbers_[packet_id] = outbox_.last_number();
      std::string body;
      mqtt::put_string(body, flow_.mqtt_topic(message.key));
      mqtt::put_number(body, packet_id, 2);
      std::uint8_t flags = message.publishes.size() > 1 ? kQos1Flag | kDupFlag : kQos1Flag;
      if (retains()) {
        flags |= kRetainFlag;
        writes_[packet_id] = history_.value_accesses.size();
        history_.value_accesses.push_back({ValueAccess::Kind::write,
                                           flow_.mqtt_topic(message.key),
                                           *id,
                                           connection_id_,
                                           {world_.now()}});
      }
      send(device_packet(PacketType::publish, flags, body + body_of(*id, message.is_huge)));
    }
  }

  const Flow& flow_;
  Outbox outbox_;
  std::map<std::uint16_t, std::uint64_t> numbers_;  ///< the outbox's number for each packet id
  std::map<std::uint16_t, std::size_t> writes_;     ///< likewise, the index of a retained value
};

class SubscribingDevice final : public Device {
 public:
  SubscribingDevice(Scene& scene, const Flow& flow, const QueuePlan& queue)
      : Device(scene, fmt::format("{}q{}", flow.name, &queue - flow.queues.data())),
        flow_(flow),
        queue_(queue),
        returns_at_(world_.now() + queue.workers.front().starts_after) {}

 private:
  bool is_done() const override {
    return is_subscribed_ && is_accepted() && unacknowledged_.empty();
  }
  /// The operator can delete a session only while its device is away.
  bool wants_connection() const override {
    constexpr Micros kAbsence = 6 * kSecond;
    const bool is_away = is_discarded() && world_.now() / kAbsence % 2 == 0;
    return scene_.phase != Phase::traffic || (world_.now() >= returns_at_ && !is_away);
  }
  bool is_discarded() const { return flow_.discards == Discard::mqtt_session; }
  bool may_have_lost_session() const override {
    return std::ranges::any_of(history_.requests, [this](const Request& request) {
      return request.kind == Request::Kind::delete_queue && request.queue == queue_.id &&
             request.succeeded_at >= subscribed_at_;
    });
  }

  void on_accepted() override {
    unacknowledged_.clear();
    connection().consumes = queue_.id;
    connection().subscribed_at = world_.now();
    if (is_discarded()) {
      is_subscribed_ = false;
      subscription_ = history_.requests.size();
      history_.requests.push_back(
          {Request::Kind::declare, queue_.id, connection_id_, world_.now()});
    }
    if (is_subscribed_) return;
    std::string body;
    mqtt::put_number(body, 1, 2);
    for (const int key : queue_.keys) {
      mqtt::put_string(body, flow_.mqtt_topic(key));
      mqtt::put_number(body, 1, 1);
    }
    send(device_packet(PacketType::subscribe, kQos1Flag, body));
  }

  void on_packet(PacketType type, std::uint8_t flags, mqtt::FieldReader fields) override {
    if (type == PacketType::suback) on_subscribed(fields);
    if (type != PacketType::publish) return;
    fields.string();
    const std::uint16_t packet_id = fields.u16();
    unacknowledged_.emplace_back(
        packet_id, record_delivery(queue_.id, fields.rest(), (flags & kDupFlag) != 0));
  }

  void on_subscribed(mqtt::FieldReader fields) {
    fields.u16();
    if (fields.rest().find('\x80') != std::string_view::npos)
      return hang_up("a subscription is refused");
    is_subscribed_ = true;
    if (!subscription_) return;
    history_.requests[*subscription_].succeeded_at = world_.now();
    subscribed_at_ = history_.requests[*subscription_].sent_at;
  }

  void work() override {
    for (const auto& [packet_id, delivery] : std::exchange(unacknowledged_, {})) {
      std::string body;
      mqtt::put_number(body, packet_id, 2);
      send(device_packet(PacketType::puback, 0, body));
      record_answer(delivery, Delivery::Answer::acknowledged);
    }
  }

  const Flow& flow_;
  const QueuePlan& queue_;
  const Micros returns_at_;
  bool is_subscribed_{false};
  std::optional<std::size_t> subscription_;  ///< the last request, if each connection makes one
  Micros subscribed_at_{0};  ///< the time of the last such request that has succeeded
  std::vector<std::pair<std::uint16_t, std::size_t>> unacknowledged_;
};

}  // namespace

std::unique_ptr<Client> make_mqtt_publisher(Scene& scene, const Flow& flow,
                                            const PublisherPlan& plan) {
  return std::make_unique<PublishingDevice>(scene, flow, plan);
}

std::unique_ptr<Client> make_mqtt_subscriber(Scene& scene, const Flow& flow,
                                             const QueuePlan& queue) {
  return std::make_unique<SubscribingDevice>(scene, flow, queue);
}

}  // namespace warren::simulation::combined
