#include "node/protocols/mqtt/deliveries.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "node/broker/routing/mqtt_bindings.h"
#include "node/wire/mqtt/topic.h"

namespace warren::broker {

using mqtt::PacketType;
using mqtt::Reason;

namespace {

/// The packet ids up to this one are derived from positions in the session's queue, so a resumed
/// session repeats a message with the same id. The ids above it are counted.
constexpr std::uint16_t kDerivedIdsMax = 49'152;
constexpr std::uint16_t kCountedIds = 65'535 - kDerivedIdsMax;

/// The session keeps the RetainedMark as a released message with the packet id 0, which none has.
constexpr mqtt_state::Released kRetainedMark{};

std::string mqtt_consumer_tag(const MqttDeliveries::Source& source) {
  if (!source.shared_filter.empty()) return mqtt_shared_queue(source.shared_filter);
  return source.acknowledged ? "mqtt" : "mqtt-qos0";
}

}  // namespace

class MqttDeliveries::Consumer final : public Subscription {
 public:
  Consumer(MqttDeliveries& owner, Source from, metadata::QueueUid uid)
      : source(std::move(from)), queue(uid), deliveries_(owner) {
    listed_tag = "mqtt";
  }
  void deliver(const Delivery& delivery) override { deliveries_.deliver(*this, delivery); }

  const Source source;
  const metadata::QueueUid queue;
  bool of_qos0_queue{false};

 private:
  void on_cancelled() override {
    deliveries_.context_.fail(Reason::unspecified_error,
                              "a queue of its subscriptions was deleted or may no longer be read");
  }

  MqttDeliveries& deliveries_;
};

MqttDeliveries::MqttDeliveries(MqttContext& context, const MqttSubscriptionTable& table)
    : context_(context), table_(table), subscriptions_(context.caller) {
  subscriptions_.set_prefetch(static_cast<std::uint32_t>(window()));
}

std::size_t MqttDeliveries::window() const {
  const std::uint16_t prefetch = context_.options.prefetch;
  return std::min(
      {prefetch == 0 ? kCountedIds : prefetch, context_.limits.receive_maximum, kCountedIds});
}

// ---- consumers
// ------------------------------------------------------------------------------------

void MqttDeliveries::consume(const Source& source, const Done& done, Attempt attempt) {
  ConsumerSpec spec;
  spec.tag = mqtt_consumer_tag(source);
  spec.no_ack = !source.acknowledged;
  if (subscriptions_.has(spec.tag)) return done({});
  const auto* def =
      context_.broker().catalogue().find_queue(context_.caller.vhost_name(), source.queue);
  auto consumer = std::make_unique<Consumer>(*this, source, def == nullptr ? 0 : def->uid);
  consumer->of_qos0_queue = def != nullptr && routing::is_mqtt_qos0_queue(*def);
  const auto asked =
      subscriptions_.subscribe(source.queue, std::move(spec), std::move(consumer), done);
  if (asked) return;
  if (!context_.caller.may_retry(asked.error(), attempt)) return done(asked);
  context_.caller.retry(asked.error(), attempt,
                        [this, source, done](Attempt next) { consume(source, done, next); });
}

void MqttDeliveries::cancel_shared(const std::string& filter, std::function<void()> done) {
  const std::string tag = mqtt_shared_queue(filter);
  if (!subscriptions_.has(tag)) return done();
  subscriptions_.cancel(tag, std::move(done));
}

void MqttDeliveries::table_changed() {
  plain_ = true;
  context_.has_no_local = false;
  for (const auto& [filter, subscription] : table_) {
    const mqtt::SubscriptionOptions& options = subscription.options;
    context_.has_no_local = context_.has_no_local || options.no_local;
    plain_ = plain_ && options.qos < 2 && !options.no_local && !options.retain_as_published &&
             options.id == 0;
    if (mark_ == RetainedMark::resumed && options.qos != 0 && options.retain_handling != 2 &&
        !mqtt::is_shared(filter))
      send_retained(filter, options);
  }
  if (mark_ != RetainedMark::resumed) return;
  mark_ = RetainedMark::stored;
  hold_live(holds_live_);
}

void MqttDeliveries::hold_live(bool hold) {
  holds_live_ = hold;
  subscriptions_.hold_back(hold || !retained_.empty());
}

void MqttDeliveries::on_output_drained() {
  subscriptions_.resume_consumers();
  if (!retained_.empty()) context_.session.touch();
}

void MqttDeliveries::close() {
  for (const std::uint64_t tag : std::exchange(to_settle_, {}))
    subscriptions_.settle(tag, false, Settle::ack);
  for (const Waiting& waiting : std::exchange(waiting_, {}))
    subscriptions_.settle(waiting.origin.tag, false, Settle::unseen);
  subscriptions_.release();
}

// ---- sending
// --------------------------------------------------------------------------------------

void MqttDeliveries::deliver(const Consumer& consumer, const Delivery& delivery) {
  const Source& source = consumer.source;
  std::uint64_t tag = 0;
  if (consumer.of_qos0_queue && !context_.caller.vhost().tracing)
    context_.caller.count_delivery(kMqttQos0Queues, &MessageCounts::deliver_no_ack);
  else
    tag = subscriptions_.hold(consumer, delivery);
  const Origin origin{consumer.queue, delivery.position, source.acknowledged ? tag : 0,
                      source.shared_filter.empty(), delivery.redelivered};
  context_.session.touch();
  const mqtt::Section& section = decoder_.decode(delivery.message);
  Grant grant;
  const bool was_released =
      std::ranges::any_of(released_before_, [&](const mqtt_state::Released& released) {
        return released.queue == origin.queue && released.position == origin.position;
      });
  if (was_released || !grant_for(source, section, grant)) return settle(origin);
  if ((waiting_.empty() || !source.acknowledged) &&
      send(delivery.message, section, delivery.block, grant, origin))
    return;
  waiting_.push_back({*delivery.block, delivery.message, std::move(grant), origin});
}

/// Combines the options of the queue's matching subscriptions. Returns false if no-local forbids
/// the delivery. A message whose subscription has been removed meanwhile is still delivered.
bool MqttDeliveries::grant_for(const Source& source, const mqtt::Section& message,
                               Grant& grant) const {
  grant.qos = std::min<std::uint8_t>(message.qos, source.acknowledged ? 1 : 0);
  if (plain_ && source.shared_filter.empty()) return true;
  const bool is_own =
      !message.publisher.empty() && message.publisher == context_.session.client_id();
  bool wanted = false, unwanted = false;
  const auto add = [&](const mqtt::SubscriptionOptions& options) {
    if (options.no_local && is_own) {
      unwanted = true;
      return;
    }
    grant.qos = std::max<std::uint8_t>(wanted ? grant.qos : 0, std::min(message.qos, options.qos));
    grant.retain = grant.retain || (message.retain && options.retain_as_published);
    if (options.id != 0) grant.subscription_ids.push_back(options.id);
    wanted = true;
  };
  if (!source.shared_filter.empty()) {
    if (const auto found = table_.find(source.shared_filter); found != table_.end())
      add(found->second.options);
    return true;
  }
  for (const auto& [filter, subscription] : table_)
    if ((subscription.options.qos != 0) == source.acknowledged && !mqtt::is_shared(filter) &&
        mqtt::matches(filter, message.topic))
      add(subscription.options);
  return wanted || !unwanted;
}

/// Returns 0 if the message has to wait for an acknowledgement.
std::uint16_t MqttDeliveries::free_packet_id(const Origin& origin) {
  if (in_flight_.size() >= window()) return 0;
  const auto in_use = [this](std::uint16_t id) {
    return std::ranges::find(in_flight_, id, &InFlight::id) != in_flight_.end();
  };
  if (origin.of_session) {
    const auto id =
        static_cast<std::uint16_t>((origin.position + kDerivedIdsMax - 1) % kDerivedIdsMax + 1);
    return in_use(id) ? 0 : id;
  }
  for (;;) {  // The window is no larger than the number of counted ids.
    last_counted_id_ = static_cast<std::uint16_t>(last_counted_id_ % kCountedIds + 1);
    if (const auto id = static_cast<std::uint16_t>(kDerivedIdsMax + last_counted_id_); !in_use(id))
      return id;
  }
}

bool MqttDeliveries::send(MessageView message, const mqtt::Section& section, const BlockRef* block,
                          const Grant& grant, const Origin& origin) {
  mqtt::Publish publish{section.topic,
                        message.body(),
                        {},
                        0,
                        grant.qos,
                        grant.retain,
                        grant.qos != 0 && origin.redelivered && origin.of_session};
  if (grant.qos != 0) {
    publish.id = free_packet_id(origin);
    if (publish.id == 0) return false;
  }
  std::uint16_t new_alias = 0;
  if (context_.version == mqtt::Version::v5) {
    properties_.clear();
    decoder_.append_properties(message, context_.broker().wall_ms(), properties_);
    for (const std::uint32_t id : grant.subscription_ids)
      mqtt::put_property(properties_, mqtt::PropertyId::subscription_id, id);
    if (const auto known = aliases_.find(section.topic); known != aliases_.end()) {
      publish.topic = {};
      mqtt::put_property(properties_, mqtt::PropertyId::topic_alias, known->second);
    } else if (aliases_.size() < std::min(context_.limits.topic_alias_maximum,
                                          context_.options.topic_alias_maximum)) {
      new_alias = static_cast<std::uint16_t>(aliases_.size() + 1);
      mqtt::put_property(properties_, mqtt::PropertyId::topic_alias, new_alias);
    }
    publish.properties = {properties_};
  }
  // A message that is too large for the client counts as delivered.
  if (mqtt::publish_size(context_.version, publish) > context_.limits.maximum_packet_size)
    return settle(origin), true;
  if (new_alias != 0) aliases_.emplace(section.topic, new_alias);
  mqtt::write_publish(context_.session.output(), context_.version, publish, block);
  if (grant.qos == 0)
    settle(origin);
  else
    in_flight_.push_back(
        {publish.id, grant.qos == 1 ? InFlight::Awaits::puback : InFlight::Awaits::pubrec, origin});
  return true;
}

void MqttDeliveries::settle(const Origin& origin) {
  if (origin.tag != 0) to_settle_.push_back(origin.tag);
}

void MqttDeliveries::send_waiting() {
  for (; !waiting_.empty(); waiting_.pop_front()) {
    const Waiting& next = waiting_.front();
    const auto now = static_cast<std::uint64_t>(context_.broker().wall_ms());
    if (const std::uint64_t life = next.message.expiration_ms();
        life != kNoExpiration && !next.origin.redelivered &&
        now > next.message.timestamp_ms() + life) {
      settle(next.origin);
      continue;
    }
    if (!send(next.message, decoder_.decode(next.message), &next.block, next.grant, next.origin))
      return;
  }
}

void MqttDeliveries::flush() {
  send_waiting();
  if (!retained_.empty() && !holds_live_) send_some_retained();  // behind SUBACK
  clear_mark_if_done();
  if (to_settle_.empty()) return;
  // Clients usually acknowledge in order, and then one call settles all of these messages.
  const std::uint64_t last = std::ranges::max(to_settle_);
  const auto is_earlier = [last](const auto& open) {
    return open.origin.tag != 0 && open.origin.tag < last;
  };
  if (std::ranges::none_of(in_flight_, is_earlier) && std::ranges::none_of(waiting_, is_earlier)) {
    to_settle_.clear();
    subscriptions_.settle(last, true, Settle::ack);
  }
  // Settling may deliver further messages, which are appended.
  for (std::size_t i = 0; i < to_settle_.size(); ++i)
    subscriptions_.settle(to_settle_[i], false, Settle::ack);
  to_settle_.clear();
}

// ---- retained messages
// ----------------------------------------------------------------------------

void MqttDeliveries::send_retained(const std::string& filter,
                                   const mqtt::SubscriptionOptions& options) {
  constexpr std::size_t kWalksMax = 65'536;
  if (retained_.size() == kWalksMax)
    return context_.fail(Reason::quota_exceeded,
                         "the client subscribes without reading its retained messages");
  retained_.push_back({{context_.caller.vhost_name(), filter}, options});
  context_.session.touch();
}

/// A remote backend has allowed the filter. It is not asked again for each topic.
bool MqttDeliveries::may_read_retained(std::string_view topic) {
  const Caller& caller = context_.caller;
  if (caller.who().remote) return true;
  return caller.broker().access().can_use_topic(
      caller.who(), caller.vhost_name(), context_.options.exchange, mqtt::to_routing_key(topic),
      access::Permission::read, {context_.session.client_id()});
}

/// Returns false while the mark that the next topics of the walk need is being stored.
bool MqttDeliveries::has_mark_for(const Retained& next, std::size_t topics) {
  if (mark_ != RetainedMark::absent) return mark_ == RetainedMark::stored;
  if (next.options.qos == 0 || !context_.handle.outlives()) return true;
  bool needed = false;
  mqtt_state::RetainedWalk ahead = next.walk;
  ahead.some(context_.broker().catalogue(), context_.broker().wall_ms(), topics,
             [&needed](std::string_view, MessageView message) {
               needed = message.persistent();
               return !needed;
             });
  if (!needed) return true;
  mark_ = RetainedMark::storing;
  context_.handle.note_released(kRetainedMark, [this](const Result<void>& stored) {
    if (!stored) return context_.fail(mqtt_reason_of(stored.error()), stored.error().text);
    mark_ = RetainedMark::stored;
    context_.session.touch();
  });
  return false;
}

void MqttDeliveries::clear_mark_if_done() {
  if (mark_ != RetainedMark::stored || !retained_.empty() ||
      std::ranges::any_of(in_flight_, [](const InFlight& open) { return open.origin.queue == 0; }))
    return;
  mark_ = RetainedMark::absent;
  context_.handle.note_completed(kRetainedMark);
}

void MqttDeliveries::send_some_retained() {
  constexpr std::size_t kTopicsPerCall = 64;
  ClientSession& session = context_.session;
  Retained& next = retained_.front();
  const auto has_room = [&] {
    if (!session.output_open()) session.starve();
    return session.output_open() && (next.options.qos == 0 || in_flight_.size() < window());
  };
  if (!has_room() || !has_mark_for(next, kTopicsPerCall)) return;
  // A client may keep the id of a QoS 2 message across connections, and would drop another message
  // with that id. Counted ids are not stored, so a stored session gets them only with QoS 1.
  const std::uint8_t most_qos = context_.handle.outlives() ? 1 : 2;
  const auto visit = [&](std::string_view topic, MessageView message) {
    const mqtt::Section& section = decoder_.decode(message);
    if (!may_read_retained(topic) ||
        (next.options.no_local && section.publisher == session.client_id()))
      return true;
    Grant grant{std::min({section.qos, next.options.qos, most_qos}), true};
    if (next.options.id != 0) grant.subscription_ids.push_back(next.options.id);
    send(message, section, nullptr, grant, {});
    return has_room();
  };
  if (!next.walk.some(context_.broker().catalogue(), context_.broker().wall_ms(), kTopicsPerCall,
                      visit)) {
    retained_.pop_front();
    hold_live(holds_live_);
  }
  session.touch();
}

// ---- acknowledgements
// -----------------------------------------------------------------------------

void MqttDeliveries::resume_released() {
  released_before_ = context_.handle.released();
  if (std::erase_if(released_before_,
                    [](const auto& one) { return one.packet_id == kRetainedMark.packet_id; }) != 0)
    mark_ = RetainedMark::resumed;
  for (const mqtt_state::Released& released : released_before_) {
    in_flight_.push_back(
        {released.packet_id, InFlight::Awaits::pubcomp, {released.queue, released.position}});
    mqtt::write_acknowledgement(context_.session.output(), context_.version, PacketType::pubrel,
                                {released.packet_id});
  }
}

void MqttDeliveries::on_acknowledgement(PacketType type, mqtt::Acknowledgement ack) {
  using Awaits = InFlight::Awaits;
  context_.session.touch();
  const auto found = std::ranges::find(in_flight_, ack.id, &InFlight::id);
  if (found == in_flight_.end()) {  // It may belong to an earlier connection.
    if (type == PacketType::pubrec && ack.reason < Reason::unspecified_error)
      mqtt::write_acknowledgement(context_.session.output(), context_.version, PacketType::pubrel,
                                  {ack.id, Reason::packet_identifier_not_found});
    return;
  }
  if ((type == PacketType::puback) != (found->awaits == Awaits::puback) ||
      (type == PacketType::pubcomp && found->awaits != Awaits::pubcomp))
    return context_.fail(Reason::protocol_error, "an acknowledgement is of the wrong kind");
  if (type == PacketType::pubrec &&
      (ack.reason < Reason::unspecified_error || found->awaits != Awaits::pubrec))
    return release(*found);
  if (type == PacketType::pubcomp && context_.handle.outlives())
    context_.handle.note_completed({ack.id, found->origin.queue, found->origin.position});
  settle(found->origin);
  in_flight_.erase(found);
  clear_mark_if_done();  // DISCONNECT may follow in the same read
}

/// Answers PUBREC. A session that outlives its connection first stores that the client has the
/// message, so that the message is never sent again.
void MqttDeliveries::release(InFlight& message) {
  const auto send_pubrel = [this, id = message.id](const Result<void>& stored) {
    if (!stored) return context_.fail(mqtt_reason_of(stored.error()), stored.error().text);
    InFlight& released = *std::ranges::find(in_flight_, id, &InFlight::id);
    released.awaits = InFlight::Awaits::pubcomp;
    if (const std::uint64_t tag = std::exchange(released.origin.tag, 0); tag != 0)
      subscriptions_.settle(tag, false, Settle::ack);
    mqtt::write_acknowledgement(context_.session.output(), context_.version, PacketType::pubrel,
                                {id});
    context_.session.touch();
  };
  if (message.awaits == InFlight::Awaits::storing) return;
  if (message.awaits == InFlight::Awaits::pubcomp || !context_.handle.outlives())
    return send_pubrel({});
  message.awaits = InFlight::Awaits::storing;
  context_.handle.note_released({message.id, message.origin.queue, message.origin.position},
                                send_pubrel);
}

}  // namespace warren::broker
