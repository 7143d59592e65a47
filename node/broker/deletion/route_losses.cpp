#include "node/broker/deletion/route_losses.h"

#include <variant>

#include "node/broker/broker.h"
#include "node/broker/obeyed_settings.h"
#include "node/broker/routing/mqtt_bindings.h"

namespace warren::broker {
namespace {

/// A subscriber that ends its subscription wants no further messages.
bool is_subscription(const metadata::Catalogue& catalogue, const metadata::BindingDef& binding) {
  if (!binding.to_queue) return false;
  const metadata::QueueDef* const queue = catalogue.find_queue(binding.vhost, binding.destination);
  return queue == nullptr || !queue->durable || queue->exclusive || queue->auto_delete ||
         routing::is_mqtt_session_queue(*queue);
}

}  // namespace

/// The strategy at-least-once keeps a letter until it has a route, but a policy can end it.
bool RouteLosses::affect(const metadata::QueueDef& source, const QueueSettings& settings) {
  if (std::holds_alternative<metadata::PutPolicy>(change_) ||
      std::holds_alternative<metadata::DeletePolicy>(change_))
    return policies_affect(source, settings);
  const auto* const unbind = std::get_if<metadata::Unbind>(&change_);
  return !settings.dead_letter_at_least_once &&
         (unbind == nullptr || !is_subscription(broker_.catalogue(), unbind->def));
}

bool RouteLosses::policies_affect(const metadata::QueueDef& source, const QueueSettings& settings) {
  if (!settings.dead_letter_exchange) return false;
  const metadata::Vhost& policies = changed_policies(source.vhost);
  const QueueSettings next = obeyed_settings(broker_, source, index_.choose(policies, source));
  if (settings.dead_letter_at_least_once)
    return !next.dead_letter_at_least_once || !next.dead_letter_exchange;
  if (next.dead_letter_exchange != settings.dead_letter_exchange ||
      next.dead_letter_routing_key != settings.dead_letter_routing_key)
    return true;
  const metadata::ExchangeDef* const exchange =
      broker_.catalogue().find_exchange(source.vhost, *settings.dead_letter_exchange);
  if (exchange == nullptr) return false;
  const auto alternate = effective_alternate_exchange(*exchange, broker_.policies_for(*exchange));
  return alternate &&
         alternate != effective_alternate_exchange(*exchange, index_.choose(policies, *exchange));
}

const metadata::Vhost& RouteLosses::changed_policies(const std::string& vhost) {
  if (!changed_) {
    metadata::PutVhost put;
    put.def.name = vhost;
    (void)changed_.emplace().apply(put);
    if (const metadata::Vhost* const present = broker_.catalogue().find_vhost(vhost))
      for (const auto* policies : {&present->policies, &present->operator_policies})
        for (const auto& [name, def] : *policies) (void)changed_->apply(metadata::PutPolicy{def});
    (void)changed_->apply(change_);
  }
  return *changed_->find_vhost(vhost);
}

}  // namespace warren::broker
