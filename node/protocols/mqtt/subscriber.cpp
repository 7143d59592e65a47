#include "node/protocols/mqtt/subscriber.h"

#include <algorithm>
#include <array>
#include <utility>

#include "node/broker/memory/object_costs.h"
#include "node/broker/routing/mqtt_bindings.h"
#include "node/message/properties.h"
#include "node/protocols/mqtt/state/shared_groups.h"
#include "node/wire/mqtt/topic.h"

namespace warren::broker {

using mqtt::PacketType;
using mqtt::Reason;

namespace {

void require_group_rights(MqttContext& context, const std::string& queue,
                          const std::function<void(const Result<void>&)>& done, Attempt attempt) {
  using access::Permission;
  const Caller& caller = context.caller;
  for (const Permission needed : {Permission::configure, Permission::write, Permission::read}) {
    const auto allowed = caller.broker().access().require(caller.who(), caller.vhost_name(), needed,
                                                          access::ResourceKind::queue, queue);
    if (allowed) continue;
    if (!caller.may_retry(allowed.error(), attempt)) return done(allowed);
    return caller.retry(allowed.error(), attempt, [&context, queue, done](Attempt next) {
      require_group_rights(context, queue, done, next);
    });
  }
  done({});
}

/// A resumed subscription has its arguments in the catalogue's order, which does not matter.
bool is_same_binding(const MqttSubscription& a, const MqttSubscription& b) {
  return a.queue == b.queue &&
         std::ranges::is_permutation(a.arguments.entries(), b.arguments.entries());
}

}  // namespace

MqttSubscriber::MqttSubscriber(MqttContext& context)
    : context_(context), topology_(context.caller), deliveries_(context, table_) {}

// ---- the order of the work
// ------------------------------------------------------------------------

void MqttSubscriber::begin(PacketType type, mqtt::FilterList filters) {
  work_ = std::make_unique<Work>();
  work_->type = type;
  work_->filters = std::move(filters);
  if (type == PacketType::subscribe) deliveries_.hold_live(true);
  context_.session.touch();
}

void MqttSubscriber::restore() {
  begin(PacketType::connect, {});
  deliveries_.resume();
  const metadata::Catalogue& catalogue = context_.broker().catalogue();
  const std::string& vhost = context_.caller.vhost_name();
  for (const bool acknowledged : {true, false}) {
    const std::string queue = mqtt_session_queue(context_.session.client_id(), acknowledged);
    if (catalogue.find_queue(vhost, queue) == nullptr) continue;
    work_->steps.emplace_back([this, queue, acknowledged](const Done& done) {
      deliveries_.consume({queue, acknowledged}, done);
    });
    for (metadata::BindingDef& bound : catalogue.bindings_to(vhost, queue, true)) {
      const std::string filter = routing::mqtt_filter_of(bound.routing_key, bound.arguments);
      if (bound.source != context_.options.exchange || !mqtt::valid_filter(filter)) continue;
      const mqtt::SubscriptionOptions options = mqtt_options_of(bound, acknowledged);
      table_.insert({filter, {options, queue, std::move(bound.arguments)}});
      if (mqtt::is_shared(filter)) plan_joining(filter);
    }
  }
  deliveries_.table_changed();
}

/// Steps that end at once continue in this loop. The others have the session flushed again.
void MqttSubscriber::flush() {
  constexpr int kStepsPerCall = 16;
  for (int steps = 0; work_ && !work_->running && !context_.failure; ++steps) {
    Work& work = *work_;
    if (steps == kStepsPerCall) {
      context_.session.touch();
      break;
    }
    if (work.next_step < work.steps.size()) {
      work.running = true;
      const Step step = std::move(work.steps[work.next_step++]);
      step([this](const Result<void>& result) { step_ended(result); });
      continue;
    }
    if (work.next_step != 0) work.codes.push_back(static_cast<char>(work.code));
    work.steps.clear();
    work.next_step = 0;
    if (work.codes.size() >= work.filters.entries.size())
      finish();
    else if (work.type == PacketType::subscribe)
      plan_subscribe(work.filters.entries[work.codes.size()]);
    else
      plan_unsubscribe(work.filters.entries[work.codes.size()].filter);
  }
  deliveries_.flush();
}

void MqttSubscriber::step_ended(const Result<void>& result) {
  work_->running = false;
  context_.session.touch();
  if (result) return;
  work_->code = mqtt_reason_of(result.error());
  work_->next_step = work_->steps.size();
  if (work_->type == PacketType::connect) return context_.fail(work_->code, result.error().text);
  // Libraries subscribe again after a reconnect, but not after a refusal.
  if (is_outage(result.error()) || is_lack_of_memory(result.error()))
    return context_.fail(Reason::server_unavailable, result.error().text);
  // Before version 5.0, UNSUBACK cannot carry a refusal.
  if (work_->type == PacketType::unsubscribe && context_.version != mqtt::Version::v5)
    return context_.fail(work_->code, result.error().text);
  if (work_->code != Reason::not_authorized || !context_.options.disconnect_on_unauthorized)
    return context_.broker().log().warning(
        LogArea::connection, "MQTT connection {}: a change of its subscriptions was refused: {}",
        context_.session.name(), result.error().text);
  work_->codes.resize(work_->filters.entries.size(), static_cast<char>(work_->code));
  write_answer(*work_);
  context_.fail(work_->code, result.error().text);
}

void MqttSubscriber::finish() {
  const std::unique_ptr<Work> work = std::move(work_);
  if (work->type == PacketType::connect) return;
  deliveries_.table_changed();
  write_answer(*work);
  deliveries_.hold_live(false);
}

/// An answer that is too large for the client is dropped, as in RabbitMQ.
void MqttSubscriber::write_answer(const Work& work) {
  if (mqtt::filter_codes_size(work.codes.size()) > context_.limits.maximum_packet_size)
    return context_.broker().log().warning(
        LogArea::connection,
        "MQTT connection {}: the answer for {} filters exceeds the client's maximum packet size, "
        "and is dropped",
        context_.session.name(), work.codes.size());
  mqtt::write_filter_codes(
      context_.session.output(), context_.version,
      work.type == PacketType::subscribe ? PacketType::suback : PacketType::unsuback,
      work.filters.id, work.codes);
}

// ---- one filter
// -----------------------------------------------------------------------------------

/// The new binding is made before the old one is removed, so no message is missed in between.
void MqttSubscriber::plan_subscribe(const mqtt::FilterList::Entry& entry) {
  const std::string& filter = entry.filter;
  const bool shared = mqtt::is_shared(filter), acknowledged = entry.options.qos != 0;
  const metadata::QueueDef queue = session_queue(acknowledged);
  const MqttSubscription wanted{entry.options, queue.name,
                                mqtt_binding_arguments(filter, entry.options, context_.version)};
  const auto former = table_.find(filter);
  const bool is_new = former == table_.end();
  std::vector<Step>& steps = work_->steps;
  work_->code = static_cast<Reason>(entry.options.qos);
  if (is_new && mqtt::count_levels(mqtt_matching_filter(filter)) > mqtt::kLevelsMax) {
    context_.broker().log().warning(
        LogArea::connection, "MQTT connection {}: a filter with more than {} levels was refused",
        context_.session.name(), mqtt::kLevelsMax);
    return work_->codes.push_back(static_cast<char>(Reason::topic_filter_invalid));
  }
  // A membership that the client may not use would make every later connection fail.
  if (shared)
    steps.emplace_back([this, group = mqtt_shared_queue(filter)](const Done& done) {
      require_group_rights(context_, group, done, {});
    });
  steps.emplace_back([this, queue](const Done& done) { declare(queue, done); });
  steps.emplace_back([this, name = queue.name, acknowledged](const Done& done) {
    deliveries_.consume({name, acknowledged}, done);
  });
  steps.emplace_back([this, def = binding(queue.name, filter, wanted.arguments)](const Done& done) {
    topology_.bind(def, done);
  });
  if (!is_new && !is_same_binding(former->second, wanted))
    steps.emplace_back(
        [this, def = binding(former->second.queue, filter, former->second.arguments)](
            const Done& done) { topology_.unbind(def, done); });
  steps.emplace_back([this, filter, wanted, shared, is_new](const Done& done) {
    table_.insert_or_assign(filter, wanted);
    const std::uint8_t handling = wanted.options.retain_handling;
    if (!shared && (handling == 0 || (handling == 1 && is_new)))
      return deliveries_.send_retained(filter, wanted.options, done);
    shared&& is_new ? purge_abandoned_group(filter, done) : done({});
  });
  if (shared) plan_joining(filter);
}

/// Messages that a group without members has collected belong to nobody. The group may gain a
/// member during an outage, so each repetition looks again.
void MqttSubscriber::purge_abandoned_group(const std::string& filter, const Done& done) {
  const std::string group = mqtt_shared_queue(filter);
  if (!context_.broker().endpoint(context_.caller.vhost_name(), group) || has_other_members(filter))
    return done({});
  topology_.purge(group, [done](const Result<std::uint64_t>&) { done({}); },
                  {.has_given_up = [this, filter] { return has_other_members(filter); }});
}

/// The binding of the session's own queue only records the membership, and matches no topic.
void MqttSubscriber::plan_joining(const std::string& filter) {
  const metadata::QueueDef queue = durable_queue(
      mqtt_shared_queue(filter), std::max(context_.options.max_session_expiry_s, 60U), true);
  const std::string matching(mqtt_matching_filter(filter));
  FieldTable arguments;
  arguments.set(std::string(mqtt_state::kSharedFilterArgument), FieldValue(filter));
  if (!mqtt::survives_translation(matching))
    arguments.set(std::string(routing::kMqttFilterArgument), FieldValue(matching));
  std::vector<Step>& steps = work_->steps;
  steps.emplace_back([this, queue](const Done& done) { declare(queue, done); });
  steps.emplace_back([this, def = binding(queue.name, filter, arguments)](const Done& done) {
    topology_.bind(def, done);
  });
  steps.emplace_back([this, name = queue.name, filter](const Done& done) {
    deliveries_.consume({name, true, filter}, done);
  });
}

void MqttSubscriber::plan_unsubscribe(const std::string& filter) {
  const auto found = table_.find(filter);
  work_->code = Reason::success;
  if (found == table_.end())
    return work_->codes.push_back(static_cast<char>(Reason::no_subscription_existed));
  work_->steps.emplace_back(
      [this, def = binding(found->second.queue, filter, found->second.arguments)](
          const Done& done) { topology_.unbind(def, done); });
  work_->steps.emplace_back([this, filter](const Done& done) {
    table_.erase(filter);
    if (!mqtt::is_shared(filter)) return done({});
    deliveries_.cancel_shared(filter, [this, filter, done] {
      end_group_if_last(filter);
      done({});
    });
  });
}

// ---- queues and bindings
// --------------------------------------------------------------------------

/// A queue of a resumed session keeps the arguments with which it was declared.
void MqttSubscriber::declare(metadata::QueueDef def, const Done& done) {
  const auto* existing = context_.broker().catalogue().find_queue(def.vhost, def.name);
  if (existing != nullptr && !existing->exclusive &&
      context_.broker().queue_deleter().state(existing->uid) == QueueDeleter::State::open)
    return done({});
  topology_.declare_queue({std::move(def)}, [done](const Result<bool>& made) {
    done(made ? Result<void>() : made.error());
  });
}

metadata::QueueDef MqttSubscriber::durable_queue(std::string name, std::uint32_t expiry_s,
                                                 bool acknowledged) const {
  metadata::QueueDef def;
  def.vhost = context_.caller.vhost_name();
  def.name = std::move(name);
  def.user = context_.session.user();
  def.home = context_.broker().options().self;
  if (expiry_s != 0 && std::uint64_t{expiry_s} * 1000 <= amqp::kExpirationMsMax)
    def.arguments.set("x-expires", FieldValue(std::int64_t{expiry_s} * 1000));
  if (acknowledged && context_.options.durable_queue_type == "quorum")
    def.arguments.set("x-queue-type", FieldValue("quorum"));
  return def;
}

metadata::QueueDef MqttSubscriber::session_queue(bool acknowledged) const {
  std::string name = mqtt_session_queue(context_.session.client_id(), acknowledged);
  if (context_.session_expiry_s != 0)
    return durable_queue(std::move(name), context_.session_expiry_s, acknowledged);
  metadata::QueueDef def = durable_queue(std::move(name), 0, false);
  def.exclusive = true;
  def.owner_connection = context_.session.id();
  // The limit counts reads of the socket, since one read may bring thousands of messages at once.
  if (const std::int64_t limit = context_.options.mailbox_soft_limit; !acknowledged && limit != 0) {
    def.arguments.set("x-max-length", FieldValue(limit * 1024));
    def.arguments.set("x-max-length-bytes",
                      FieldValue(std::max(limit * (128 << 10),
                                          static_cast<std::int64_t>(
                                              context_.options.max_packet_size_authenticated))));
  }
  return def;
}

metadata::BindingDef MqttSubscriber::binding(const std::string& queue, const std::string& filter,
                                             FieldTable arguments) const {
  return {context_.caller.vhost_name(), context_.options.exchange, queue, true,
          mqtt_binding_key(filter),     std::move(arguments)};
}

bool MqttSubscriber::has_other_members(const std::string& filter) const {
  const std::string& id = context_.session.client_id();
  const std::array own{mqtt_session_queue(id, false), mqtt_session_queue(id, true)};
  return mqtt_state::has_members(context_.broker(), context_.caller.vhost_name(),
                                 context_.options.exchange, filter, own);
}

/// The GroupSweeper deletes a queue that is left behind, for example by a crash.
void MqttSubscriber::end_group_if_last(const std::string& filter) {
  Broker& broker = context_.broker();
  const auto queue = broker.endpoint(context_.caller.vhost_name(), mqtt_shared_queue(filter));
  if (queue && !has_other_members(filter))
    broker.delete_queue(queue, DeleteIf{.unused = true}, [](const QueueDeletion&) {});
}

void MqttSubscriber::close() {
  deliveries_.close();
  if (context_.session_expiry_s != 0) return;
  for (const auto& [filter, subscription] : table_)
    if (mqtt::is_shared(filter)) end_group_if_last(filter);
}

void MqttSubscriber::tick() {
  const bool full = !context_.session.output_open();
  if (!std::exchange(was_full_, full) && !full) return;
  const auto queue = context_.broker().endpoint(
      context_.caller.vhost_name(), mqtt_session_queue(context_.session.client_id(), false));
  if (!queue || !routing::is_mqtt_qos0_queue(queue->def())) return;
  queue->ask_stats([this, alive = context_.caller.alive()](const Asked<QueueStats>& stats) {
    if (alive.expired() || stats.error != QueueError::none) return;
    const std::uint64_t dropped =
        std::max(dropped_, stats.value.counters.dropped[DeathReason::maxlen]);
    context_.caller.protocol_counts().dropped += dropped - dropped_;
    dropped_ = dropped;
  });
}

}  // namespace warren::broker
