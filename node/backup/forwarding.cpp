#include "node/backup/forwarding.h"

#include "base/plumbing/json_reader.h"
#include "base/uri.h"
#include "node/access/patterns.h"
#include "node/backup/json_fields.h"
#include "node/broker/routing/federation_upstream.h"

namespace warren::backup {
namespace {

std::optional<std::string> optional_text(const json::value& object, std::string_view key) {
  if (!value_in(object, key).is_string()) return std::nullopt;
  return text_field(object, key);
}

/// The host of a URI may be this cluster under any name, so only its vhost is looked at.
std::set<std::string> vhosts_of_uris(const json::value& uris) {
  std::set<std::string> vhosts;
  const auto add = [&vhosts](const json::value& uri) {
    const auto parts = uri.is_string() ? split_uri(uri.get_string()) : std::nullopt;
    if (!parts) return;
    const std::string vhost = percent_decode(parts->path.value_or("")).value_or("");
    vhosts.insert(vhost.empty() ? "/" : vhost);
  };
  add(uris);
  if (uris.is_array())
    for (const json::value& uri : uris.get_array()) add(uri);
  return vhosts;
}

bool may_route(const std::string& type, const std::string& binding_key,
               const std::optional<std::string>& key) {
  if (!key || binding_key == *key) return true;
  if (type != "topic") return type != "direct";
  const std::size_t wildcard = binding_key.find_first_of("*#");
  if (wildcard == std::string::npos) return false;
  return key->starts_with(binding_key.substr(0, wildcard == 0 ? 0 : wildcard - 1));
}

}  // namespace

Forwarding::Forwarding(const json::value& definitions, const json::array& shovel_rows,
                       const std::set<QueueName>& stores)
    : patterns_(std::make_unique<access::Patterns>()), queues_(declared_objects(definitions)) {
  std::erase_if(queues_, [&stores](const auto& object) {
    return object.first.delayed && !stores.contains(object.first);
  });
  for (const json::value& exchange : array_in(definitions, "exchanges"))
    exchanges_[{text_field(exchange, "vhost"), text_field(exchange, "name")}] = &exchange;
  for (const json::value& binding : array_in(definitions, "bindings"))
    bindings_[{text_field(binding, "vhost"), text_field(binding, "source")}].push_back(&binding);
  for (const json::value& policy : array_in(definitions, "policies"))
    policies_[text_field(policy, "vhost")].push_back(&policy);
  for (const json::value& parameter : array_in(definitions, "parameters")) {
    const json::value& value = value_in(parameter, "value");
    const std::string component = text_field(parameter, "component");
    if (component == "operator_policy") policies_[text_field(parameter, "vhost")].push_back(&value);
    if (component == "federation-upstream")
      for (const std::string& upstream : vhosts_of_uris(value_in(value, "uri")))
        downstreams_.emplace(
            upstream, Downstream{text_field(parameter, "vhost"), optional_text(value, "queue")});
    if (component != "shovel") continue;
    const AnyOr queue = optional_text(value, "dest-queue");
    add_shovel(value_in(value, "src-uri"), text_field(value, "src-queue"),
               value_in(value, "dest-uri"), queue ? "" : optional_text(value, "dest-exchange"),
               queue ? queue : optional_text(value, "dest-exchange-key"));
  }
  for (const json::value& row : shovel_rows) {
    const AnyOr queue = optional_text(row, "destination_queue");
    add_shovel(value_in(row, "source"), text_field(row, "source_queue"),
               value_in(row, "destination"),
               queue ? "" : optional_text(row, "destination_exchange"),
               queue ? queue : optional_text(row, "destination_exchange_key"));
  }
}

Forwarding::~Forwarding() = default;

void Forwarding::add_shovel(const json::value& from, const std::string& queue,
                            const json::value& to, const AnyOr& exchange, const AnyOr& key) {
  for (const std::string& source : vhosts_of_uris(from))
    for (const std::string& target : vhosts_of_uris(to))
      shovels_[{source, queue}].push_back({target, exchange, key});
}

std::vector<Forwarding::Destination> Forwarding::federated_from(const Name& source) {
  const auto& [vhost, queue] = source;
  std::vector<Destination> destinations;
  for (auto [at, end] = downstreams_.equal_range(vhost); at != end; ++at) {
    const Downstream& link = at->second;
    for (std::string& fed : broker::routing::exchanges_federated_from(vhost, queue, link.vhost))
      destinations.push_back({link.vhost, std::move(fed), std::nullopt});
    if (link.upstream_queue == queue)
      destinations.push_back({link.vhost, "", std::nullopt});
    else if (queues_.contains({link.vhost, queue}))
      destinations.push_back({link.vhost, "", queue});
  }
  return destinations;
}

std::vector<std::string> Forwarding::settings_of(const Name& name, const json::value& object,
                                                 std::string_view argument, std::string_view key) {
  std::vector<std::string> values;
  if (auto own = optional_text(value_in(object, "arguments"), argument))
    values.push_back(std::move(*own));
  for (const json::value* policy : policies_[name.first]) {
    auto value = optional_text(value_in(*policy, "definition"), key);
    if (value && patterns_->matches(text_field(*policy, "pattern"), name.second))
      values.push_back(std::move(*value));
  }
  return values;
}

std::vector<Forwarding::Destination> Forwarding::dead_lettered_from(const QueueName& source) {
  const auto declared = queues_.find(source);
  if (declared == queues_.end()) return {};
  const Name name{source.vhost, source.name};
  const json::value& queue = *declared->second;
  const auto exchanges = settings_of(name, queue, "x-dead-letter-exchange", "dead-letter-exchange");
  const auto keys =
      settings_of(name, queue, "x-dead-letter-routing-key", "dead-letter-routing-key");
  // Of several policies that match, the one in force may have no routing key.
  const bool key_is_known =
      value_in(value_in(queue, "arguments"), "x-dead-letter-routing-key").is_string() ||
      (exchanges.size() == 1 && keys.size() == 1);
  std::vector<Destination> destinations;
  destinations.reserve(exchanges.size());
  for (const std::string& exchange : exchanges)
    destinations.push_back(
        {source.vhost, exchange, key_is_known ? AnyOr(keys.front()) : std::nullopt});
  return destinations;
}

std::vector<Forwarding::Destination> Forwarding::destinations_of(const QueueName& source,
                                                                 broker::WayRoute route) {
  using broker::WayRoute;
  if (source.delayed != (route == WayRoute::holding_exchange)) return {};
  const Name name{source.vhost, source.name};
  switch (route) {
    case WayRoute::none: break;  // ReadOrder follows these ways by further rounds.
    case WayRoute::dead_letter_exchange: return dead_lettered_from(source);
    case WayRoute::holding_exchange: return {{source.vhost, source.name, std::nullopt}};
    case WayRoute::shovel: return shovels_[name];
    case WayRoute::upstream: return federated_from(name);
  }
  return {};
}

/// Only a dead letter returns to its source. A due message is not delayed again, and a link to a
/// queue of the same name leads to another broker.
std::set<QueueName> Forwarding::targets_of(const QueueName& source) {
  std::set<broker::WayRoute> routes;
  for (const broker::WayRow& way : broker::kTransferWays) routes.insert(way.route);
  std::set<QueueName> targets;
  for (const broker::WayRoute route : routes)
    for (const Destination& destination : destinations_of(source, route))
      for (const QueueName& queue : reached(destination))
        if (queue != source || route == broker::WayRoute::dead_letter_exchange)
          targets.insert(queue);
  return targets;
}

const std::set<QueueName>& Forwarding::reached(const Destination& destination) {
  const auto& [vhost, first, key] = destination;
  const auto [entry, is_new] = reached_.try_emplace({vhost, first, key});
  std::set<QueueName>& queues = entry->second;
  if (!is_new) return queues;
  if (!first || (first->empty() && !key)) {
    for (auto at = queues_.lower_bound({vhost}); at != queues_.end() && at->first.vhost == vhost;
         ++at)
      queues.insert(at->first);
    return queues;
  }
  std::set<std::string> seen;
  for (std::vector<std::string> open{*first}; !open.empty();) {
    const Name exchange{vhost, std::move(open.back())};
    open.pop_back();
    if (seen.insert(exchange.second).second) follow(exchange, key, open, queues);
  }
  return queues;
}

void Forwarding::follow(const Name& exchange, const AnyOr& key, std::vector<std::string>& exchanges,
                        std::set<QueueName>& queues) {
  const auto& [vhost, name] = exchange;
  if (name.empty() && key) queues.insert({vhost, *key});
  if (queues_.contains({vhost, name, true})) queues.insert({vhost, name, true});
  static const json::value predeclared;
  const auto declared = exchanges_.find(exchange);
  const json::value& object = declared != exchanges_.end() ? *declared->second : predeclared;
  for (std::string& alternate :
       settings_of(exchange, object, "alternate-exchange", "alternate-exchange"))
    exchanges.push_back(std::move(alternate));
  const std::string type = name.starts_with("amq.") ? name.substr(4) : text_field(object, "type");
  for (const json::value* binding : bindings_[exchange]) {
    if (!may_route(type, text_field(*binding, "routing_key"), key)) continue;
    if (text_field(*binding, "destination_type") == "queue")
      queues.insert({vhost, text_field(*binding, "destination")});
    else
      exchanges.push_back(text_field(*binding, "destination"));
  }
}

}  // namespace warren::backup
