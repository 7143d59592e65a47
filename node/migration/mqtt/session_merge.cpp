#include "node/migration/mqtt/session_merge.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/broker/routing/mqtt_bindings.h"
#include "node/broker/routing/stable_hash.h"
#include "node/migration/mqtt/marks.h"
#include "node/migration/mqtt/session_queues.h"
#include "node/protocols/mqtt/bindings.h"
#include "node/protocols/mqtt/state/entries.h"
#include "node/wire/mqtt/topic.h"

namespace warren::migration {

namespace {

constexpr const char* kSubscriptionOptions = "x-mqtt-subscription-opts";
constexpr std::int64_t kUsualExpiryMs = 86'400'000;

std::string client_of_queue(std::string_view queue) {
  queue.remove_suffix(std::string_view("qos1").size());
  return std::string(
      queue.substr(std::min(queue.size(), broker::routing::kMqttQueuePrefix.size())));
}

std::int64_t expiry_ms_of(const metadata::QueueDef& queue) {
  const FieldValue* value = queue.arguments.find("x-expires");
  return value == nullptr ? 0 : value->as_int().value_or(0);
}

/// The part of the expiry interval that has passed. Requires: the session is offline and expires.
Millis elapsed_ms(const broker::mqtt_state::SessionRecord& session, Millis wall_ms) {
  return wall_ms + Millis{1000} * session.expiry_s - static_cast<Millis>(session.ends_ms);
}

/// RabbitMQ removes a subscription only if its arguments have exactly these types and this order.
FieldTable binding_arguments_on_old(const metadata::BindingDef& binding, const Estate& estate) {
  FieldTable arguments = binding.arguments;
  std::erase_if(arguments.entries(), [](const FieldTable::Entry& entry) {
    return entry.first.starts_with("x-mqtt-") || entry.first == "x-binding-key";
  });
  if (!has_mqtt5(estate) || binding.arguments.find(kSubscriptionOptions) == nullptr)
    return arguments;
  const mqtt::SubscriptionOptions options = broker::mqtt_options_of(binding, true);
  FieldTable table;
  if (options.id != 0) table.set("id", options.id);
  table.set("no-local", options.no_local);
  table.set("qos", static_cast<std::uint8_t>(options.qos == 0 ? 0 : 1));
  table.set("retain-as-published", options.retain_as_published);
  table.set("retain-handling", options.retain_handling);
  arguments.set("x-binding-key", binding.routing_key);
  arguments.set(kSubscriptionOptions, std::move(table));
  return arguments;
}

class SessionMerge {
 public:
  SessionMerge(const Context& context, const OldMqtt& old, const ObjectName& name)
      : context_(context),
        old_(old),
        estate_(*old.estate),
        name_(name),
        old_name_(name_on_old(name, estate_)),
        client_(client_of_queue(name.name)),
        mark_(read_mark(context, MarkKind::queue, name)),
        was_paired_(is_of_this_attempt(mark_, context.record)),
        is_client_on_old_(old.connected.contains({name.vhost, client_})),
        queue_(context.env.catalogue().find_queue(name.vhost, name.name)),
        session_(client_entry(context, name.vhost, broker::mqtt_state::session_key(client_))) {}

  SessionChanges decide() {
    const bool is_here = queue_ != nullptr && is_session_queue(*queue_);
    const bool is_on_old = old_.queues.contains(old_name_);
    if (has_stand_in() && (!is_here || context_.stopping)) {
      if (is_on_old) call(Kind::remove);
      set_mark({});
    } else if (context_.stopping) {
      return {};
    } else if (is_here) {
      is_on_old ? merge_both() : merge_only_here();
    } else {
      is_on_old ? merge_only_old() : set_mark({});
    }
    return std::move(changes_);
  }

 private:
  using Kind = SessionCall::Kind;
  /// By a digest of the binding as the old broker would have it.
  using Bindings = std::multimap<std::string, metadata::BindingDef>;

  bool has_stand_in() const { return old_name_ != name_; }
  bool returns() const { return context_.record.phase == Phase::returning; }

  void call(Kind kind, metadata::BindingDef binding = {}) {
    binding.destination = old_name_.name;
    binding.arguments = binding_arguments_on_old(binding, estate_);
    changes_.on_old.push_back({kind, std::move(binding)});
  }

  /// A client that uses the old broker keeps its session, which is then paired anew. The list of
  /// connections alone is too late to tell that, and a consumer alone may be a lane.
  void require_unused() {
    call(Kind::require_unused);
    if (is_client_on_old_ && (session_ == nullptr || session_->holder == 0))
      changes_.if_used = mark_change(context_, MarkKind::queue, name_, {});
  }

  void set_mark(json::object mark) {
    auto change = mark_change(context_, MarkKind::queue, name_, std::move(mark));
    if (!change.put.empty() || !change.erase.empty()) changes_.here.emplace_back(std::move(change));
  }

  Bindings by_digest(const std::vector<metadata::BindingDef>& all) const {
    using broker::routing::stable_hash;
    Bindings bindings;
    for (const metadata::BindingDef& one : all) {
      if (one.source.empty() || mqtt::is_shared(broker::routing::mqtt_filter_of("", one.arguments)))
        continue;
      const FieldTable arguments = binding_arguments_on_old(one, estate_);
      const std::string options =
          arguments.find(kSubscriptionOptions) == nullptr ? "" : arguments.encode();
      bindings.emplace(
          fmt::format("{:x}",
                      stable_hash(options, stable_hash(one.routing_key, stable_hash(one.source)))),
          one);
    }
    return bindings;
  }

  Bindings bindings_here() const {
    return by_digest(context_.env.catalogue().bindings_to(name_.vhost, name_.name, true));
  }

  void merge_only_old() {
    const OldQueue& queue = estate_.queues.at(name_);
    // After `back`, the client may have used its session on the old broker while it expired here.
    if (was_paired_ && !returns()) {
      require_unused();
      call(Kind::remove);
    } else if (queue_ == nullptr && !returns()) {
      changes_.queue = {{"vhost", name_.vhost},
                        {"name", name_.name},
                        {"durable", true},
                        {"auto_delete", false},
                        {"arguments", queue.arguments}};
    }
    set_mark({});
  }

  void merge_only_here() {
    const auto listed = estate_.queues.find(old_name_);
    const bool is_taken = listed != estate_.queues.end();
    // The lists are read one after the other, and may lack the queues of a stopped node.
    if ((is_taken && (listed->second.of_session || has_stand_in())) ||
        (was_paired_ && !estate_.stopped_nodes.empty()))
      return;
    if (was_paired_) {
      if (session_ == nullptr && !has_stand_in() && number_in(mark_, "uid") == queue_->uid)
        is_taken ? discard_here() : discard_here_if_empty();
      return set_mark({});
    }
    if (is_taken || queue_->uid < context_.record.first_uid ||
        (has_stand_in() && context_.record.phase != Phase::moving))
      return;
    // A connected client may be about to declare the queue itself, with other properties.
    if (is_client_on_old_ && session_ == nullptr && !has_stand_in() && !returns()) return;
    const Bindings here = bindings_here();
    call(Kind::declare);
    changes_.on_old.back().binding.arguments = queue_arguments_on_old(here);
    merge_bindings(here, {}, {});
  }

  /// The queue of a clean session has taken the name on the old broker.
  void discard_here() {
    changes_.here.emplace_back(
        metadata::ChangeClientState{name_.vhost, {{broker::mqtt_state::session_key(client_), 0}}});
    changes_.here.emplace_back(metadata::DeleteQueues{{queue_->uid}});
  }

  /// The old queue may have been lost with its node. A session that stays is paired anew.
  void discard_here_if_empty() {
    changes_.vanished.push_back(queue_->uid);
    const auto* other = context_.env.catalogue().find_queue(
        name_.vhost, broker::mqtt_session_queue(client_, name_.name.ends_with("qos0")));
    if (other != nullptr) changes_.vanished.push_back(other->uid);
  }

  /// The proxy refuses a client whose queue has other arguments than its own settings give. Later
  /// versions do so unless x-expires has 64 bits.
  FieldTable queue_arguments_on_old(const Bindings& here) const {
    std::int64_t expiry_ms = expiry_ms_of(*queue_);
    bool is_quorum = queue_->type == metadata::QueueType::quorum;
    const bool has_chosen_expiry =
        here.empty() || here.begin()->second.arguments.find(kSubscriptionOptions) != nullptr;
    if (has_stand_in() || (has_mqtt_proxy(estate_) && has_chosen_expiry))
      expiry_ms = kUsualExpiryMs;
    if (!has_stand_in() && has_mqtt_proxy(estate_) && old_.model != nullptr) {
      expiry_ms = integer_in(old_.model->arguments, "x-expires");
      is_quorum = old_.model->type == "quorum";
    }
    FieldTable arguments;
    if (expiry_ms != 0) arguments.set("x-expires", expiry_ms);
    if (is_quorum || !has_mqtt_proxy(estate_))
      arguments.set("x-queue-type", FieldValue(is_quorum ? "quorum" : "classic"));
    return arguments;
  }

  void merge_both() {
    const Bindings here = bindings_here(), old = by_digest(old_.queues.at(old_name_));
    const bool is_renewed = was_paired_ && number_in(mark_, "uid") != queue_->uid;
    const bool has_gone_back =
        !was_paired_ && !mark_.empty() && (session_ == nullptr || session_->holder == 0);
    // If the agreed state is taken to be that of one side, the other side prevails.
    std::set<std::string> agreed;
    if (has_stand_in() || is_renewed) {
      for (const auto& [digest, binding] : old) agreed.insert(digest);
      if (is_renewed) {
        require_unused();
        call(Kind::purge);
      }
    } else if (has_gone_back) {
      for (const auto& [digest, binding] : here) agreed.insert(digest);
    } else if (was_paired_) {
      if (old.empty() && !estate_.stopped_nodes.empty()) return;
      for (std::string& digest : texts_in(mark_, "bindings")) agreed.insert(std::move(digest));
    }
    if (has_gone_back || is_client_on_old_)
      stop_expiry();
    else if (session_ == nullptr && context_.record.phase == Phase::finishing)
      begin_expiry();
    merge_bindings(here, old, agreed);
  }

  void merge_bindings(const Bindings& here, const Bindings& old,
                      const std::set<std::string>& agreed) {
    std::set<std::string> kept;
    for (const auto& [digest, binding] : old)
      if (!here.contains(digest) && !agreed.contains(digest)) {
        changes_.here.emplace_back(metadata::Bind{binding});
        kept.insert(digest);
      }
    for (const auto& [digest, binding] : here) {
      if (!old.contains(digest) && agreed.contains(digest))
        changes_.here.emplace_back(metadata::Unbind{binding});
      else if (kept.insert(digest).second && !old.contains(digest))
        call(Kind::bind, binding);
    }
    for (const auto& [digest, binding] : old)
      if (!kept.contains(digest)) call(Kind::unbind, binding);
    set_mark({{"uid", queue_->uid}, {"bindings", to_json_array({kept.begin(), kept.end()})}});
  }

  /// Queues without an entry count as a session, and last while the migration counts their
  /// messages.
  void stop_expiry() {
    if (session_ == nullptr || session_->holder != 0 || has_stand_in()) return;
    const auto session = broker::mqtt_state::decode_session(session_->value);
    if (!session || session->will || session_->due_ms == 0) return;
    // The old broker's list may still have a connection whose client has come here since.
    constexpr Millis kListedLateMs = 90'000;
    const Millis expiry_ms = Millis{1000} * session->expiry_s;
    if (was_paired_ &&
        elapsed_ms(*session, context_.env.wall_ms()) < std::min(kListedLateMs, expiry_ms / 4))
      return;
    changes_.here.emplace_back(
        metadata::ChangeClientState{name_.vhost,
                                    {{session_->key, session_->revision}},
                                    {session_->key},
                                    {broker::mqtt_state::packets_prefix(client_)}});
  }

  void begin_expiry() {
    // A name of nearly full length may end in a digest of its client id.
    if (has_stand_in() || name_.name.size() + 4 > broker::kMaxNameBytes) return;
    const auto expiry_ms = number_in(estate_.queues.at(name_).arguments, "x-expires");
    changes_.session = {
        {"vhost", name_.vhost},
        {"client_id", client_},
        {"expiry_s", expiry_ms == 0 ? broker::mqtt_state::kNeverExpires : (expiry_ms + 999) / 1000},
        {"queues", to_json_array({broker::mqtt_session_queue(client_, false),
                                  broker::mqtt_session_queue(client_, true)})}};
  }

  const Context& context_;
  const OldMqtt& old_;
  const Estate& estate_;
  const ObjectName name_, old_name_;
  const std::string client_;
  const json::object mark_;
  const bool was_paired_, is_client_on_old_;
  const metadata::QueueDef* const queue_;
  const metadata::ClientStateEntry* const session_;  ///< exists once the client has connected here
  SessionChanges changes_;
};

}  // namespace

SessionChanges merge_session(const Context& context, const OldMqtt& old, const ObjectName& queue) {
  return SessionMerge(context, old, queue).decide();
}

std::optional<metadata::ChangeClientState> postpone_expiry(const Context& context,
                                                           const metadata::QueueDef& queue) {
  namespace state = broker::mqtt_state;
  constexpr Millis kElapsedAtFinishMaxMs = 60'000;
  const auto* entry =
      client_entry(context, queue.vhost, state::session_key(client_of_queue(queue.name)));
  if (context.stopping || entry == nullptr || entry->holder != 0) return std::nullopt;
  auto session = state::decode_session(entry->value);
  // An entry that is due after its end remains only for its will.
  if (!session || session->expiry_s == 0 || session->ends_ms == state::SessionRecord::kNever ||
      entry->due_ms > session->ends_ms)
    return std::nullopt;
  const Millis now = context.env.wall_ms(), expiry_ms = Millis{1000} * session->expiry_s;
  const Millis allowed_ms = context.record.phase == Phase::finishing
                                ? std::min(expiry_ms / 3, kElapsedAtFinishMaxMs)
                                : expiry_ms / 3;
  if (elapsed_ms(*session, now) < allowed_ms || !is_paired(context, queue)) return std::nullopt;
  session->ends_ms = static_cast<std::uint64_t>(now + expiry_ms);
  session->offline_revision = 0;
  metadata::ChangeClientState change{queue.vhost, {{entry->key, entry->revision}}};
  change.put.push_back(
      {queue.vhost, entry->key, context.env.random() | 1, 0,
       session->will ? std::min(session->will_ms, session->ends_ms) : session->ends_ms,
       state::encode(*session)});
  return change;
}

}  // namespace warren::migration
