// What the catalogue's changes do to the queues and routers of this node.

#include "base/bound.h"
#include "node/broker/broker.h"
#include "node/broker/obeyed_settings.h"
#include "node/broker/owners/local_owners.h"
#include "node/broker/quotas/quotas.h"
#include "node/broker/routing/mqtt_bindings.h"

#include "cluster/metadata/inert.h"
#include "cluster/metadata/own.h"
#include "cluster/metadata/remainder.h"
#include "node/broker/policies/policy.h"
#include "node/broker/routing/holding.h"
#include "node/queues/queue/queue.h"

namespace warren::broker {

namespace {

/// This many objects get their settings in one turn.
constexpr Bound<std::size_t> kPoliciesAtOnce{"applied policies", 100, 1};

}  // namespace

Result<metadata::Applied> Broker::commit(const metadata::Command& command, bool ours) {
  return change(command, ours && !booting_, false);  // in a cluster, one node tells of it
}

Result<metadata::Applied> Broker::change(const metadata::Command& command, bool tell, bool own) {
  sweeper_.before(command);
  auto told = tell ? events_.of_command(command) : decltype(events_.of_command(command)){};
  const metadata::Allowance allowance{sweeper_.parts_at_once(), told.author ? metadata::Author(*told.author) : std::nullopt};
  auto applied = own ? metadata::NodeLocalQueues(catalogue_).apply(command, allowance) : catalogue_.apply(command, allowance);
  if (applied && applied->changed) policy_choices.note(command);
  if (booting_) policy_choices.forget_all();
  if (!applied || booting_) return applied;
  if (!own && std::holds_alternative<metadata::DeclareQueue>(command)) clients_.owners().peer_queues.note_replaced(applied->effects);
  sweeper_.after(command, *applied);
  // Their effect would be announced as a new queue.
  const bool alters = std::holds_alternative<metadata::AlterQueue>(command) || std::holds_alternative<metadata::NoteFormerUse>(command);
  carry_out(applied->effects, tell && !alters);
  if (applied->changed)
    for (auto& [key, data] : told) events_.emit(key, std::move(data));
  return applied;
}

void Broker::replace(metadata::Catalogue next) {
  sweeper_.finish();
  (void)sweeper_.take_rows();  // They belong to the former catalogue.
  metadata::NodeLocalQueues(next).keep(catalogue_, options_.self);
  std::swap(catalogue_, next);
  policy_choices.reset();
  if (booting_) return;
  removal_watches.on_snapshot();
  const auto effects = catalogue_.difference(next);
  clients_.owners().peer_queues.note_replaced(effects);
  carry_out(effects, false);
  ask_own();
}

void Broker::bring_up() {
  booting_ = false;
  carry_out(catalogue_.everything(), false);  // what stood before is no event
  ask_own();
}

void Broker::carry_out(const std::vector<metadata::Effect>& effects, bool tell) {
  for (const auto& effect : effects) {
    std::visit([this](const auto& e) { on(e); }, effect);
    removal_watches.on_effect(effect);
    if (hooks_.effect) hooks_.effect(effect);
    if (tell) events_.of_effect(effect, true);
  }
}

void Broker::on(const metadata::VhostPut& effect) {
  auto& runtime = vhosts_[effect.name];
  if (!runtime) {
    routing::RouterHooks hooks;
    hooks.random = [this](std::uint64_t bound) { return env_.random_below(bound); };
    hooks.alternate_of = [this](const metadata::ExchangeDef& def) { return alternate_for(def); };
    runtime = std::make_shared<VhostRuntime>(std::move(hooks));
    runtime->name = effect.name;
  }
  if (const auto* vhost = catalogue_.find_vhost(effect.name)) runtime->tracing = vhost->def.tracing;
  clients_.quotas().limits_changed(LimitScope::vhost, effect.name);
}

void Broker::on(const metadata::VhostDeleted& effect) {
  clients_.vhost_deleted(effect.name);
  vhosts_.erase(effect.name);
  clients_.quotas().limits_changed(LimitScope::vhost, effect.name);
}

void Broker::on(const metadata::ExchangePut& effect) {
  if (VhostRuntime* vhost = this->vhost(effect.def.vhost))
    vhost->router.put_exchange(effect.def, alternate_for(effect.def));
  // An inert exchange may have been activated.
  if (const auto* delay = catalogue_.find_delay(effect.def.vhost, effect.def.name))
    if (const auto queue = queues_.served(delay->uid)) queue->apply_settings(settings_for(*delay));
}

void Broker::on(const metadata::ExchangeDeleted& effect) {
  VhostRuntime* vhost = this->vhost(effect.vhost);
  if (vhost == nullptr) return;
  vhost->router.drop_exchange(effect.name);
  if (const auto counts = vhost->exchanges.extract(effect.name)) totals.queue_exchanges.forget_exchange(*counts.mapped());
}

void Broker::on(const metadata::QueuePut& effect) {
  if (const auto known = queues_.endpoint(effect.def->uid); !known) {
    appear(effect.def);
  } else if (known->def().revision != effect.def->revision) {
    policy_choices.forget(effect.def->uid);  // Another policy may apply to its new type.
    ++policy_epoch_;
    habit_census.watch(effect.def);
  }
  if (const auto queue = queues_.queue(effect.def->uid); queue && queue->settings().inert)
    queue->apply_settings(settings_for(effect.def));  // it may have been activated
  queues_.put(effect.def);
}

void Broker::appear(const metadata::QueueDef& def) {
  if (metadata::is_remainder(def)) return;  // No route leads to it.
  if (!def.delays && (def.home == 0 || def.home == options_.self)) ++totals.queues_created;
  if (VhostRuntime* vhost = this->vhost(def.vhost))
    def.delays ? vhost->router.set_delay(def.name, def.uid, def.arguments) : vhost->router.put_queue(def.name, def.uid);
  if (def.exclusive && queues_.is_home(def)) clients_.exclusive_queue_added(def);
}

void Broker::on(const metadata::QueueDeleted& effect) {
  const metadata::QueueDef& def = effect.def;
  if (VhostRuntime* vhost = this->vhost(def.vhost))
    def.delays ? vhost->router.set_delay(def.name, 0) : vhost->router.drop_queue(def.name);
  if (def.delays) holding_.queues_may_be_missing();
  const bool is_remainder = metadata::is_remainder(def);
  if (!def.delays && !is_remainder && (def.home == 0 || def.home == options_.self)) ++totals.queues_deleted;
  policy_choices.forget(def.uid);
  totals.queue_exchanges.forget_queue(def.uid);
  queue_deleter_.gone(def.uid);
  if (def.exclusive) clients_.exclusive_queue_deleted(def);
  clients_.queue_deleted(def.uid);
  if (ClientStateKeeper* keeper = clients_.state_keeper(); keeper != nullptr && def.durable && !def.exclusive)
    keeper->on_queue_deleted(def);
  if (const auto* left = catalogue_.find_queue(def.uid); left != nullptr && !is_remainder && metadata::is_remainder(*left))
    return queue_deleter_.debts().on_remainder(*left);
  queue_deleter_.debts().on_deleted(def);
  queues_.drop(def);
}

void Broker::on(const metadata::BindingPut& effect) {
  if (VhostRuntime* vhost = this->vhost(effect.def.vhost)) vhost->router.bind(effect.def);
}

void Broker::on(const metadata::BindingDeleted& effect) {
  if (VhostRuntime* vhost = this->vhost(effect.def.vhost)) vhost->router.unbind(effect.def);
}

void Broker::on(const metadata::PoliciesChanged& effect) {
  ++policy_epoch_;
  // Its entries name policies that may be gone. Letting go of many takes a while.
  auto old = std::make_shared<PolicyChoices::ByQueue>(policy_choices.forget_all());
  if (old->size() > kPoliciesAtOnce)
    env_.in_slices("policies", [old] {
      for (std::size_t i = 0; i < kPoliciesAtOnce && !old->empty(); ++i) old->erase(old->begin());
      return !old->empty();
    });
  // A pass brings the new settings to all objects between turns. An object that is used earlier fetches them itself.
  VhostRuntime* runtime = vhost(effect.vhost);
  if (runtime == nullptr) return;
  runtime->router.outdate_alternates();
  // Changes that come during a pass share the next one. Starting anew each time might never reach the last queue.
  if (const auto under_way = runtime->policy_pass.lock()) {
    *under_way = true;
    return;
  }
  const PolicyChange whole{metadata::VhostWalk<>({effect.vhost}), metadata::VhostWalk<>({effect.vhost})};
  PolicyChange change = whole;
  auto again = std::make_shared<bool>(false);
  runtime->policy_pass = again;
  ++queues_.policy_passes;
  const auto end_pass = [this] { --queues_.policy_passes; };
  if (!apply_policies(change, kPoliciesAtOnce)) return end_pass();
  env_.in_slices("policies", [this, whole, change, again, end_pass]() mutable {
    if (apply_policies(change, 1)) return true;
    change = whole;
    if (std::exchange(*again, false)) return true;
    again.reset();
    end_pass();
    return false;
  });
}

/// Returns false if the queue is not served here, or has its current settings.
bool Broker::apply_policies_to(metadata::QueueUid uid) {
  const auto queue = queues_.served(uid);
  if (!queue || std::exchange(queue->policy_epoch, policy_epoch_) == policy_epoch_) return false;
  const VhostRuntime* runtime = vhost(queue->def().vhost);
  if (runtime == nullptr || runtime->policy_pass.expired()) return false;
  queue->apply_settings(settings_for(queue->def()));
  return true;
}

void Broker::apply_changed_settings(metadata::QueueUid uid) {
  constexpr WorkUnits kSettingsCost = 10 * kMicrosecondOfWork;
  if (apply_policies_to(uid)) work().budget().pay(kSettingsCost);
}

/// False when all objects of the vhost have their settings.
bool Broker::apply_policies(PolicyChange& change, std::size_t most) {
  const bool more = change.queues.some(catalogue_, &metadata::Vhost::queues, most, [this](const auto&, const auto& def) {
    apply_policies_to(def.uid);
  });
  if (more) return true;
  return change.exchanges.some(catalogue_, &metadata::Vhost::exchanges, most, [this](const auto& name, const auto& def) {
    if (VhostRuntime* runtime = vhost(def.vhost)) runtime->router.set_alternate(name, alternate_for(def));
    if (const auto* delay = catalogue_.find_delay(def.vhost, name)) apply_policies_to(delay->uid);
  });
}

std::shared_ptr<ExchangeCounts> VhostRuntime::exchange_counts(std::string_view exchange) {
  auto found = exchanges.find(exchange);
  if (found == exchanges.end()) {
    found = exchanges.emplace(exchange, std::make_shared<ExchangeCounts>()).first;
    found->second->name = exchange;
  }
  return found->second;
}

/// Channels ask again before they publish. Who receives asks nobody, so its consumers are looked at.
void Broker::on(const metadata::UserChanged& effect) {
  ++epoch_;
  clients_.user_changed(effect.name);
  clients_.quotas().limits_changed(LimitScope::user, effect.name);
}

void Broker::on(const metadata::ParametersChanged&) {}

void Broker::on(const metadata::MembersChanged&) {
  if (!catalogue_.cluster().name.empty()) options_.cluster_name = catalogue_.cluster().name;
  if (hooks_.members) hooks_.members();
  holding_.queues_may_be_missing();
  const std::uint64_t revision = catalogue_.cluster().site.revision;  // queues become passive, or active
  for (const auto& [name, runtime] : vhosts_) {
    if (runtime->site_revision == revision) continue;
    runtime->site_revision = revision;
    on(metadata::PoliciesChanged{name});
  }
}

QueueSettings Broker::settings_for(const metadata::QueueDef& kept) const {
  // A queue keeps its definition as it was when the queue was made or last altered.
  const metadata::QueueDef* const listed = catalogue_.find_queue(kept.uid);
  const metadata::QueueDef& def = listed != nullptr ? *listed : kept;
  QueueSettings settings = obeyed_settings(*this, def, def.delays ? AppliedPolicies{} : policies_for(def));
  if (def.delays) settings.remembers = holding_.cache_size(def);
  settings.deduplicates |= settings.remembers != 0;
  return settings;
}

Millis Broker::consumer_timeout(const metadata::QueueDef& def) const {
  return obeyed_consumer_timeout(catalogue_, def, settings_for(def), options_.consumer_timeout_ms);
}

std::optional<std::string> Broker::alternate_for(const metadata::ExchangeDef& def) const {
  return effective_alternate_exchange(def, policies_for(def));
}

}  // namespace warren::broker
