#include "node/bridges/federation_plan.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "cluster/metadata/inert.h"
#include "node/broker/broker.h"

namespace warren::server {

FederationPlan::FederationPlan(broker::Broker& broker)
    : broker_(broker), upstreams_(broker.catalogue(), broker.log()) {}

void FederationPlan::begin(TlsDefaults tls) {
  upstreams_.set_tls_defaults(std::move(tls));
  upstreams_.parameters_changed();
  for (const auto& [name, vhost] : broker_.catalogue().vhosts()) vhost_changed(name);
}

void FederationPlan::note(const metadata::Effect& effect) {
  using namespace metadata;
  if (const auto* queue = std::get_if<QueuePut>(&effect))
    return object_changed(queue->def->vhost, true, queue->def->name);
  if (const auto* queue = std::get_if<QueueDeleted>(&effect))
    return object_changed(queue->def->vhost, true, queue->def->name);
  if (const auto* exchange = std::get_if<ExchangePut>(&effect))
    return object_changed(exchange->def.vhost, false, exchange->def.name);
  if (const auto* exchange = std::get_if<ExchangeDeleted>(&effect))
    return object_changed(exchange->vhost, false, exchange->name);
  if (const auto* policies = std::get_if<PoliciesChanged>(&effect))
    return vhost_changed(policies->vhost);
  if (const auto* vhost = std::get_if<VhostDeleted>(&effect)) {
    upstreams_.parameters_changed();
    return vhost_changed(vhost->name);
  }
  const auto* parameter = std::get_if<ParametersChanged>(&effect);
  if (parameter == nullptr || !parameter->component.starts_with(federation::kUpstreamComponent))
    return;
  upstreams_.parameters_changed();
  vhost_changed(parameter->vhost);
}

void FederationPlan::vhost_changed(const std::string& vhost) {
  upstreams_.forget_selections(vhost);
  changed_vhosts_.insert(vhost);
}

void FederationPlan::object_changed(const std::string& vhost, bool is_queue,
                                    const std::string& name) {
  // A pass that has not begun yet will see the object anyway.
  if (federating_.contains(vhost) && !changed_vhosts_.contains(vhost))
    changed_objects_.insert({vhost, is_queue, name});
}

std::optional<FederatedName> FederationPlan::step() {
  std::optional<FederatedName> name;
  if (!changed_objects_.empty())
    name = std::move(changed_objects_.extract(changed_objects_.begin()).value());
  else if (!pass_)
    begin_pass();
  else if (name = next_of(*pass_); !name)
    pass_.reset();
  if (name && !update(*name)) name.reset();
  return name;
}

void FederationPlan::begin_pass() {
  const std::string name = std::move(changed_vhosts_.extract(changed_vhosts_.begin()).value());
  const metadata::Vhost* vhost = broker_.catalogue().find_vhost(name);
  const bool federates =
      vhost != nullptr && std::ranges::any_of(vhost->policies, [](const auto& policy) {
        return UpstreamTable::may_federate(policy.second);
      });
  if (federates)
    federating_.insert(name);
  else
    federating_.erase(name);
  // The cursor starts at the default exchange, which sorts first and is never federated.
  pass_ = Pass{name, federates, federates, {}, {}, FederatedName{name, false, ""}};
}

/// The pass ends with the objects of the plan, because some of them may no longer exist.
std::optional<FederatedName> FederationPlan::next_of(Pass& pass) {
  std::optional<FederatedName> found;
  if (const metadata::Vhost* vhost = broker_.catalogue().find_vhost(pass.vhost)) {
    const auto take = [&](bool is_queue) {
      return [&found, &pass, is_queue](const std::string& name, const auto&) {
        found = FederatedName{pass.vhost, is_queue, name};
      };
    };
    if (pass.exchanges_left)
      pass.exchanges_left = pass.exchanges.some(vhost->exchanges, 1, take(false));
    if (!found && pass.queues_left)
      pass.queues_left = pass.queues.some(vhost->queues, 1, take(true));
  }
  if (found) return found;
  const auto* planned = next(pass.planned);
  if (planned != nullptr && planned->first.vhost == pass.vhost) found = planned->first;
  return found;
}

bool FederationPlan::update(const FederatedName& name) {
  FederatedObject object = look_up(name);
  if (!object.selection) return objects_.erase(name) != 0;
  objects_.insert_or_assign(name, std::move(object));
  return true;
}

/// As in RabbitMQ, the queues and exchanges that links declare upstream are not federated
/// themselves, and neither are other internal exchanges, the default exchange, streams and
/// inert objects.
FederatedObject FederationPlan::look_up(const FederatedName& name) {
  const metadata::Catalogue& catalogue = broker_.catalogue();
  const metadata::PolicyDef* policy = nullptr;
  FederatedObject object;
  if (name.is_queue) {
    const auto* queue = catalogue.find_queue(name.vhost, name.name);
    if (queue == nullptr || queue->type == metadata::QueueType::stream ||
        queue->arguments.find("x-internal-purpose") != nullptr ||
        metadata::is_inert(queue->arguments))
      return object;
    object.uid = queue->uid;
    policy = broker_.policies_for(*queue).policy;
  } else {
    const auto* exchange = catalogue.find_exchange(name.vhost, name.name);
    if (exchange == nullptr || exchange->internal || name.name.empty() ||
        metadata::is_inert(exchange->arguments))
      return object;
    policy = broker_.policies_for(*exchange).policy;
  }
  if (policy != nullptr) object.selection = upstreams_.select(*policy);
  return object;
}

const FederationPlan::Objects::value_type* FederationPlan::next(
    std::optional<FederatedName>& cursor) const {
  const auto at = cursor ? objects_.upper_bound(*cursor) : objects_.begin();
  if (at == objects_.end()) return nullptr;
  cursor = at->first;
  return &*at;
}

}  // namespace warren::server
