#include "node/broker/reconciliation/relay_routes.h"

#include <vector>

namespace warren::broker {

bool RelayedMessages::add(const RelayedMessages& more) {
  const auto before = std::pair(has_fallbacks, delays.size());
  has_fallbacks = has_fallbacks || more.has_fallbacks;
  delays.insert(more.delays.begin(), more.delays.end());
  return before != std::pair(has_fallbacks, delays.size());
}

void RelayRoutes::add_route(const std::string& exchange, const RelayedMessages& messages) {
  for (std::vector<std::string> open{exchange}; !open.empty();) {
    const std::string source = std::move(open.back());
    open.pop_back();
    if (!by_exchange_[source].add(messages)) continue;
    for (const metadata::BindingDef& def : catalogue_.bindings_from(vhost_, source))
      if (!def.to_queue) open.push_back(def.destination);
  }
}

void RelayRoutes::add_keyed_routes(const std::set<std::pair<std::string, std::string>>& routes) {
  for (const auto& [name, key] : routes) {
    const metadata::ExchangeDef* exchange = catalogue_.find_exchange(vhost_, name);
    if (name.empty() || (exchange != nullptr && exchange->type == "direct"))
      keys_by_exchange_[name].insert(key);
    else
      add_route(name, {.has_fallbacks = true});
  }
  for (const auto& [name, keys] : keys_by_exchange_)
    for (const metadata::BindingDef& def : catalogue_.bindings_from(vhost_, name))
      if (!def.to_queue && keys.contains(def.routing_key))
        add_route(def.destination, {.has_fallbacks = true});
}

RelayedMessages RelayRoutes::through_exchange(const std::string& name) const {
  RelayedMessages messages{.has_fallbacks = keys_by_exchange_.contains(name)};
  if (const auto found = by_exchange_.find(name); found != by_exchange_.end())
    messages.add(found->second);
  return messages;
}

RelayedMessages RelayRoutes::through_binding(const metadata::BindingDef& binding) const {
  RelayedMessages messages{.has_fallbacks = has_key(binding.source, binding.routing_key)};
  if (const auto found = by_exchange_.find(binding.source); found != by_exchange_.end())
    messages.add(found->second);
  return messages;
}

RelayedMessages RelayRoutes::into_queue(const std::string& name) const {
  RelayedMessages messages{.has_fallbacks = has_key("", name)};
  for (const metadata::BindingDef& def : catalogue_.bindings_to(vhost_, name, true))
    messages.add(through_binding(def));
  return messages;
}

bool RelayRoutes::has_key(const std::string& exchange, const std::string& key) const {
  const auto found = keys_by_exchange_.find(exchange);
  return found != keys_by_exchange_.end() && found->second.contains(key);
}

}  // namespace warren::broker
