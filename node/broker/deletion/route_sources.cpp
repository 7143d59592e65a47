#include "node/broker/deletion/route_sources.h"

#include <utility>
#include <vector>

#include "node/broker/broker.h"
#include "node/broker/policies/policy.h"

namespace warren::broker {

ExchangeNames exchanges_leading_to(const Broker& broker, const std::string& vhost,
                                   const std::string& destination, bool is_queue) {
  ExchangeNames names;
  if (!is_queue) names.insert(destination);
  for (std::vector<std::string> unvisited{destination}; !unvisited.empty(); is_queue = false) {
    const std::string name = std::move(unvisited.back());
    unvisited.pop_back();
    for (const auto& binding : broker.catalogue().bindings_to(vhost, name, is_queue))
      if (names.insert(binding.source).second) unvisited.push_back(binding.source);
  }
  return names;
}

bool enters_any_of(const Broker& broker, std::string_view vhost, std::string_view exchange,
                   const ExchangeNames& names) {
  if (names.contains(exchange)) return true;
  const metadata::ExchangeDef* const def = broker.catalogue().find_exchange(vhost, exchange);
  if (def == nullptr) return false;
  const auto alternate = effective_alternate_exchange(*def, broker.policies_for(*def));
  return alternate && names.contains(*alternate);
}

}  // namespace warren::broker
