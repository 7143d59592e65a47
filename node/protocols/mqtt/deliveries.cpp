#include "node/protocols/mqtt/deliveries.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "node/broker/routing/mqtt_bindings.h"
#include "node/protocols/mqtt/dotted_topics.h"
#include "node/wire/mqtt/topic.h"

namespace warren::broker {

using mqtt::PacketType;
using mqtt::Reason;

namespace {

/// The packet ids up to this one are derived from positions in the session's queue, so a resumed
/// session repeats a message with the same id. The ids above it are counted, and a stored
/// session keeps their messages.
constexpr std::uint16_t kDerivedIdsMax = 49'152;
constexpr std::uint16_t kCountedIds = 65'535 - kDerivedIdsMax;

std::string mqtt_consumer_tag(const MqttDeliveries::Source& source) {
  if (!source.shared_filter.empty()) return mqtt_shared_queue(source.shared_filter);
  return source.acknowledged ? "mqtt" : "mqtt-qos0";
}

bool has_release(const std::vector<mqtt_state::Released>& releases, metadata::QueueUid queue,
                 Position position, bool redelivered) {
  // An entry without a packet id may be old, and a forced recovery may have reused its position.
  return std::ranges::any_of(releases, [&](const mqtt_state::Released& released) {
    return released.queue == queue && released.position == position &&
           (released.packet_id != 0 || redelivered);
  });
}

}  // namespace

class MqttDeliveries::Consumer final : public Subscription {
 public:
  Consumer(MqttDeliveries& owner, Source from, metadata::QueueUid uid)
      : source(std::move(from)), queue(uid), deliveries_(owner) {
    listed_tag = "mqtt";
  }
  void on_delivery(const Delivery& delivery) override { deliveries_.deliver(*this, delivery); }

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
    : context_(context),
      table_(table),
      subscriptions_(context.caller),
      kept_(context.broker(), context.caller.vhost_name(), context.session.client_id()),
      retained_(context, kept_) {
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
  spec.is_sole = source.shared_filter.empty();
  if (subscriptions_.has(spec.tag)) return done({});
  const auto* def =
      context_.broker().catalogue().find_queue(context_.caller.vhost_name(), source.queue);
  auto consumer = std::make_unique<Consumer>(*this, source, def == nullptr ? 0 : def->uid);
  consumer->of_qos0_queue = def != nullptr && routing::is_mqtt_qos0_queue(*def);
  const auto again = [this, source, done](Attempt next) { consume(source, done, next); };
  const auto answered = [this, done, attempt, again](const Result<void>& result) {
    if (result || !context_.caller.outage_wait.admits(result.error(), attempt)) return done(result);
    context_.caller.retry(result.error(), attempt, again);
  };
  const auto asked =
      subscriptions_.subscribe(source.queue, std::move(spec), std::move(consumer), answered);
  if (asked) return;
  if (!context_.caller.may_retry(asked.error(), attempt)) return done(asked);
  context_.caller.retry(asked.error(), attempt, again);
}

void MqttDeliveries::cancel_shared(const std::string& filter, std::function<void()> done) {
  const std::string tag = mqtt_shared_queue(filter);
  if (!subscriptions_.has(tag)) return done();
  subscriptions_.cancel(tag, std::move(done));
}

void MqttDeliveries::table_changed() {
  plain_ = true;
  has_dotted_filters_ = false;
  context_.has_no_local = false;
  for (const auto& [filter, subscription] : table_) {
    const mqtt::SubscriptionOptions& options = subscription.options;
    context_.has_no_local = context_.has_no_local || options.no_local;
    has_dotted_filters_ = has_dotted_filters_ || filter.find('.') != std::string::npos;
    plain_ = plain_ && options.qos < 2 && !options.no_local && !options.retain_as_published &&
             options.id == 0;
  }
}

void MqttDeliveries::hold_live(bool hold) {
  holds_live_ = hold;
  subscriptions_.hold_back(hold || holds_for_retained_);
}

void MqttDeliveries::on_output_drained() {
  subscriptions_.resume_consumers();
  if (holds_for_retained_) context_.session.touch();
}

void MqttDeliveries::close() {
  for (const std::uint64_t tag : std::exchange(to_settle_, {}))
    subscriptions_.settle(tag, false, Settle::ack);
  // A message whose claim may be committed must come back as redelivered.
  for (const Waiting& waiting : std::exchange(waiting_, {}))
    if (waiting.origin.tag != 0 && waiting.needs != Waiting::Needs::commit)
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
      has_release(released_before_, origin.queue, origin.position, origin.redelivered);
  if (was_released || !grant_for(source, section, grant)) return settle(origin);
  const bool needs_claim = !origin.of_session && section.qos == 2 &&
                           (origin.redelivered || (grant.qos == 2 && context_.handle.outlives()));
  if (!needs_claim && (waiting_.empty() || !source.acknowledged) &&
      send(delivery.message, section, delivery.block, grant, origin))
    return;
  waiting_.push_back({pin(*delivery.block), delivery.message, std::move(grant), origin,
                      needs_claim ? Waiting::Needs::claim : Waiting::Needs::room});
}

/// Combines the options of the queue's matching subscriptions. Returns false if no-local forbids
/// the delivery. A message whose subscription has been removed meanwhile is still delivered.
bool MqttDeliveries::grant_for(const Source& source, const mqtt::Section& message,
                               Grant& grant) const {
  grant.qos = std::min<std::uint8_t>(message.qos, source.acknowledged ? 1 : 0);
  if (has_dotted_filters_)
    grant.dotted_topic =
        source.shared_filter.empty()
            ? mqtt_topic_for_queue(message.topic, table_, source.queue)
            : mqtt_topic_for_filter(message.topic, mqtt_matching_filter(source.shared_filter));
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
  const std::string_view topic = grant.dotted_topic.empty() ? message.topic : grant.dotted_topic;
  for (const auto& [filter, subscription] : table_)
    if ((subscription.options.qos != 0) == source.acknowledged && !mqtt::is_shared(filter) &&
        mqtt::matches(filter, topic))
      add(subscription.options);
  return wanted || !unwanted;
}

/// Returns 0 if the message has to wait for an acknowledgement.
std::uint16_t MqttDeliveries::free_packet_id(const Origin& origin) {
  if (in_flight_.size() >= window()) return 0;
  if (origin.kept_id != 0) return origin.kept_id;
  const auto in_use = [this](std::uint16_t id) {
    return std::ranges::find(in_flight_, id, &InFlight::id) != in_flight_.end() ||
           (id > kDerivedIdsMax && std::ranges::any_of(waiting_, [id](const Waiting& waiting) {
              return waiting.origin.kept_id == id;
            }));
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
  const std::string_view topic = grant.dotted_topic.empty() ? section.topic : grant.dotted_topic;
  mqtt::Publish publish{
      topic,
      message.body(),
      {},
      0,
      grant.qos,
      grant.retain,
      grant.qos != 0 && origin.redelivered && (origin.of_session || origin.kept_id != 0)};
  if (grant.qos != 0) {
    publish.id = free_packet_id(origin);
    if (publish.id == 0) return false;
  }
  std::uint16_t new_alias = 0;
  if (context_.version == mqtt::Version::v5) {
    properties_.clear();
    decoder_.append_properties(message, context_.options.exchange, context_.broker().wall_ms(),
                               properties_);
    for (const std::uint32_t id : grant.subscription_ids)
      mqtt::put_property(properties_, mqtt::PropertyId::subscription_id, id);
    const std::size_t without_alias = properties_.size();
    if (const auto known = aliases_.find(topic); known != aliases_.end()) {
      publish.topic = {};
      mqtt::put_property(properties_, mqtt::PropertyId::topic_alias, known->second);
    } else if (aliases_.size() < std::min(context_.limits.topic_alias_maximum,
                                          context_.options.topic_alias_maximum)) {
      new_alias = static_cast<std::uint16_t>(aliases_.size() + 1);
      mqtt::put_property(properties_, mqtt::PropertyId::topic_alias, new_alias);
    }
    publish.properties = {properties_};
    if (properties_.size() != without_alias &&
        mqtt::publish_size(context_.version, publish) > context_.limits.maximum_packet_size) {
      publish.topic = topic;
      publish.properties.encoded.remove_suffix(properties_.size() - without_alias);
      new_alias = 0;
    }
  }
  // A message that is too large for the client counts as delivered.
  if (mqtt::publish_size(context_.version, publish) > context_.limits.maximum_packet_size)
    return settle(origin), true;
  if (new_alias != 0) aliases_.emplace(topic, new_alias);
  mqtt::write_publish(context_.session.output(), context_.version, publish, block);
  if (grant.qos == 0)
    settle(origin);
  else
    in_flight_.push_back(
        {publish.id, grant.qos == 1 ? InFlight::Awaits::puback : InFlight::Awaits::pubrec, origin});
  // No other member of a group may get a QoS 2 message that has been sent.
  if (grant.qos == 2 && !origin.of_session && origin.tag != 0)
    to_settle_.push_back(std::exchange(in_flight_.back().origin.tag, 0));
  return true;
}

void MqttDeliveries::settle(const Origin& origin) {
  if (origin.tag != 0) to_settle_.push_back(origin.tag);
  if (origin.kept_id == 0) return;
  mqtt_state::Change change;
  kept_.forget(change, origin.kept_id);
  context_.handle.commit(std::move(change), [](const Result<void>&) {});
}

void MqttDeliveries::send_waiting() {
  for (; !waiting_.empty(); waiting_.pop_front()) {
    const Waiting& next = waiting_.front();
    if (next.needs == Waiting::Needs::nothing_more) continue;
    if (next.needs == Waiting::Needs::commit) return;
    if (has_release(released_before_, next.origin.queue, next.origin.position,
                    next.origin.redelivered)) {
      settle(next.origin);
      continue;
    }
    const auto now = static_cast<std::uint64_t>(context_.broker().wall_ms());
    if (const std::uint64_t life = next.message.expiration_ms();
        life != kNoExpiration && !next.origin.redelivered &&
        now > next.message.timestamp_ms() + life) {
      settle(next.origin);
      continue;
    }
    if (next.needs == Waiting::Needs::claim || !send(next.message, decoder_.decode(next.message),
                                                     &next.block.ref(), next.grant, next.origin))
      return;
  }
}

void MqttDeliveries::flush() {
  send_waiting();
  claim_waiting();
  if (holds_for_retained_ && !holds_live_ && waiting_.empty())
    send_some_retained();  // behind SUBACK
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

// ---- messages that the session keeps ------------------------------------------------------------

void MqttDeliveries::claim_waiting() {
  std::size_t used = in_flight_.size();
  for (auto at = waiting_.begin(); at != waiting_.end() && used < window(); ++at, ++used)
    if (at->needs == Waiting::Needs::claim) claim(*at);
}

/// Moves a QoS 2 message from its group into a stored session. Any other member only makes sure
/// that no session has the message.
void MqttDeliveries::claim(Waiting& shared) {
  const mqtt_state::SharedMessage message{shared.origin.queue, shared.origin.position};
  mqtt_state::Change change;
  kept_.expect_unclaimed(change, message);
  if (shared.origin.redelivered) kept_.fence(change, message);
  if (shared.grant.qos == 2 && context_.handle.outlives()) {
    const Grant& grant = shared.grant;
    shared.origin.kept_id = free_packet_id({});
    kept_.claim(change, message, std::max(context_.options.max_session_expiry_s, 60U));
    kept_.keep(change, {++last_kept_sequence_, shared.origin.kept_id, grant.qos, grant.retain,
                        grant.subscription_ids.empty() ? 0 : grant.subscription_ids.front(),
                        Block::copy_of(shared.message.record())});
  }
  shared.needs = Waiting::Needs::commit;
  const std::uint64_t fence = kept_.fence_revision(message);
  context_.handle.commit(
      std::move(change), [this, &shared, message, fence](const Result<void>& result) {
        const bool conflicts = !result && result.error().code == Errc::conflict;
        const bool is_taken = conflicts && kept_.is_claimed(message);
        const bool was_fenced = conflicts && !is_taken && kept_.fence_revision(message) != fence;
        if (!result && !is_taken && !was_fenced)
          return context_.fail(mqtt_reason_of(result.error()), result.error().text);
        context_.session.touch();
        if (was_fenced) {  // This node had not yet seen what a former holder committed.
          shared.origin.kept_id = 0;
          shared.needs = Waiting::Needs::claim;
          return;
        }
        shared.needs = result ? Waiting::Needs::room : Waiting::Needs::nothing_more;
        if (result && shared.origin.kept_id == 0) return;
        const std::uint64_t tag = shared.origin.tag;
        shared.origin = {.kept_id = shared.origin.kept_id};
        subscriptions_.settle(tag, false, Settle::ack);
        using Claimant = mqtt_state::KeptDeliveries::Claimant;
        kept_.end_claim(message, is_taken ? Claimant::former_holder : Claimant::this_holder);
      });
}

PinnedBlock MqttDeliveries::pin(const BlockRef& block) const {
  return {block, &context_.broker().memory().account(MemoryUse::deliveries)};
}

MqttDeliveries::Waiting& MqttDeliveries::add_waiting(const mqtt_state::KeptDelivery& delivery) {
  Grant grant{delivery.qos, delivery.retain};
  if (delivery.subscription_id != 0) grant.subscription_ids.push_back(delivery.subscription_id);
  waiting_.push_back({pin(delivery.record), MessageView(delivery.record->data()), std::move(grant),
                      Origin{.kept_id = delivery.packet_id}});
  return waiting_.back();
}

void MqttDeliveries::send_retained(const std::string& filter,
                                   const mqtt::SubscriptionOptions& options, const Done& done) {
  holds_for_retained_ = true;
  retained_.add(filter, options, done);
}

/// Requires: no message is waiting.
void MqttDeliveries::send_some_retained() {
  if (retained_.empty()) {
    holds_for_retained_ = false;
    return hold_live(holds_live_);
  }
  if (!context_.session.output_open()) return context_.session.starve();
  const std::size_t room = window() - std::min(window(), in_flight_.size());
  if (room == 0 && retained_.needs_window()) return;
  mqtt_state::Change change;
  for (mqtt_state::KeptDelivery& delivery : retained_.next(room, change)) {
    if (delivery.qos != 0 && context_.handle.outlives()) {
      delivery.sequence = ++last_kept_sequence_;
      delivery.packet_id = free_packet_id({});
      kept_.keep(change, delivery);
    }
    add_waiting(delivery);
  }
  context_.session.touch();
  if (change.put.empty() && change.erase.empty()) return send_waiting();
  Waiting* const first = waiting_.empty() ? nullptr : &waiting_.front();
  if (first != nullptr) first->needs = Waiting::Needs::commit;
  context_.handle.commit(std::move(change), [this, first](const Result<void>& stored) {
    if (!stored) return context_.fail(mqtt_reason_of(stored.error()), stored.error().text);
    if (first != nullptr) first->needs = Waiting::Needs::room;
    context_.session.touch();
  });
}

// ---- acknowledgements ---------------------------------------------------------------------------

void MqttDeliveries::resume() {
  released_before_ = kept_.latest_releases();
  for (const mqtt_state::Released& released : context_.handle.released()) {
    if (released.queue != 0) released_before_.push_back(released);
    in_flight_.push_back(
        {released.packet_id, InFlight::Awaits::pubcomp, {released.queue, released.position}});
    mqtt::write_acknowledgement(context_.session.output(), context_.version, PacketType::pubrel,
                                {released.packet_id});
  }
  for (const mqtt_state::KeptDelivery& delivery : kept_.deliveries()) {
    last_kept_sequence_ = delivery.sequence;
    add_waiting(delivery).origin.redelivered = true;
  }
  retained_.resume();
  holds_for_retained_ = !retained_.empty();
  hold_live(holds_live_);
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
  if (type == PacketType::pubcomp && context_.handle.outlives()) {
    mqtt_state::Change latest;
    if (found->origin.queue != 0) kept_.keep_latest(latest, released_before_);
    context_.handle.note_completed({ack.id, found->origin.queue, found->origin.position},
                                   std::move(latest), found->proof);
  }
  settle(found->origin);
  in_flight_.erase(found);
}

/// Answers PUBREC. A session that outlives its connection first stores that the client has the
/// message, so that the message is never sent again.
void MqttDeliveries::release(InFlight& message) {
  const auto send_pubrel = [this, id = message.id](const Result<void>& stored) {
    if (!stored) return context_.fail(mqtt_reason_of(stored.error()), stored.error().text);
    InFlight& released = *std::ranges::find(in_flight_, id, &InFlight::id);
    // A queue whose leader changes may lose the acknowledgement, and deliver the message again.
    constexpr std::size_t kRemembered = 256;
    if (released.awaits != InFlight::Awaits::pubcomp && released.origin.of_session) {
      if (released_before_.size() >= kRemembered + window())
        released_before_.erase(released_before_.begin());
      released_before_.push_back({id, released.origin.queue, released.origin.position});
    }
    released.awaits = InFlight::Awaits::pubcomp;
    released.origin.kept_id = 0;
    if (const std::uint64_t tag = std::exchange(released.origin.tag, 0); tag != 0) {
      subscriptions_.settle(tag, false, Settle::ack);
      if (context_.handle.outlives())
        released.proof = context_.handle.note_acknowledged(
            {id, released.origin.queue, released.origin.position});
    }
    mqtt::write_acknowledgement(context_.session.output(), context_.version, PacketType::pubrel,
                                {id});
    context_.session.touch();
  };
  if (message.awaits == InFlight::Awaits::storing) return;
  if (message.awaits == InFlight::Awaits::pubcomp || !context_.handle.outlives())
    return send_pubrel({});
  message.awaits = InFlight::Awaits::storing;
  if (message.origin.kept_id == 0)
    return context_.handle.note_released(
        {message.id, message.origin.queue, message.origin.position}, send_pubrel);
  mqtt_state::Change change;
  kept_.release(change, message.id);
  context_.handle.commit(std::move(change), send_pubrel);
}

}  // namespace warren::broker
