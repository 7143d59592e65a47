#include "node/clients/topic_rights.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include "base/error_cause.h"
#include "node/broker/policies/queue_arguments.h"
#include "node/broker/routing/exchange_types.h"
#include "node/broker/routing/mqtt_bindings.h"

namespace warren::broker {

using access::Permission;

namespace {

const metadata::TopicPermissionDef* internal_topic_permission(const Broker& broker,
                                                              const access::Identity& who,
                                                              std::string_view vhost,
                                                              std::string_view exchange) {
  if (who.token || who.remote) return nullptr;
  return broker.catalogue().find_topic_permission(who.name, vhost, exchange);
}

/// A scope with `{vhost}` counts for every virtual host.
template <class Test>
bool has_key_scope(const access::TokenLogin& token, std::string_view vhost, const Test& test) {
  const auto fits = [&](const access::Scope& scope) {
    return scope.routing_key && scope.vhost.matches(vhost) && test(scope);
  };
  const auto fits_any_vhost = [&](std::string text) {
    constexpr std::string_view kVariable = "{vhost}";
    for (auto at = text.find(kVariable); at != std::string::npos; at = text.find(kVariable, at))
      text.replace(at, kVariable.size(), "*");
    const auto scope = access::parse_scope(text);
    return scope && fits(*scope);
  };
  return std::ranges::any_of(token.scopes, fits) ||
         std::ranges::any_of(token.vhost_scopes, fits_any_vhost);
}

/// Whether an operator has restricted the user's keys on this very exchange. A remote backend does
/// not tell that, and a token tells it by a scope with a routing key.
bool restricts_keys(const Broker& broker, const access::Identity& who, std::string_view vhost,
                    std::string_view exchange, Permission permission) {
  if (!who.token) return internal_topic_permission(broker, who, vhost, exchange) != nullptr;
  return has_key_scope(*who.token, vhost, [&](const access::Scope& scope) {
    return scope.permission == permission && scope.name.matches(exchange);
  });
}

/// A token's wildcard matches the empty key only if it matches every key.
bool may_use_every_key(const Broker& broker, const access::Identity& who, std::string_view vhost,
                       std::string_view exchange, Permission permission) {
  if (who.token) return who.token->can_use_topic(vhost, exchange, "", permission);
  const auto* internal = internal_topic_permission(broker, who, vhost, exchange);
  return internal == nullptr ||
         matches_everything(permission == Permission::read ? internal->read : internal->write);
}

bool delays_topics(const metadata::ExchangeDef& exchange) {
  return exchange.type == routing::kDelayedType &&
         text_argument(exchange.arguments, "x-delayed-type") == "topic";
}

/// RabbitMQ checks no topics on a delayed exchange, so tokens and backends that were set up for it
/// may grant none there. Only an explicit restriction therefore counts for such an exchange.
bool checks_topics(const Broker& broker, const Asker& asker, const metadata::ExchangeDef& exchange,
                   Permission permission) {
  return exchange.type == "topic" ||
         (delays_topics(exchange) &&
          restricts_keys(broker, asker.who, exchange.vhost, exchange.name, permission));
}

Result<void> require_key(Broker& broker, const Asker& asker, std::string_view vhost,
                         std::string_view exchange, std::string_view key, Permission permission) {
  return broker.access().require_topic(asker.who, vhost, exchange, key, permission,
                                       {std::string(asker.client_id)});
}

bool reaches_mqtt_subscription(Broker& broker, std::string_view vhost, std::string_view exchange,
                               std::string_view key) {
  VhostRuntime* runtime = broker.vhost(vhost);
  if (runtime == nullptr) return false;
  std::vector<metadata::QueueUid> uids;
  runtime->router.route(exchange, key, {}, {}, uids, {}, routing::Hold::none);
  return std::ranges::any_of(uids, [&broker](metadata::QueueUid uid) {
    const metadata::QueueDef* queue = broker.catalogue().find_queue(uid);
    return queue != nullptr && queue->name.starts_with(routing::kMqttQueuePrefix);
  });
}

/// The key `a/b` reaches the MQTT subscribers of the topic whose own key is `a.b`. A pattern with a
/// slash was written for such keys, and a token's wildcards cannot tell the two apart without one.
/// A message that is `routed_later` may reach subscriptions that do not exist yet.
Result<void> may_write_key(Broker& broker, const Asker& asker, std::string_view vhost,
                           std::string_view exchange, std::string_view key, bool routed_later) {
  if (auto allowed = require_key(broker, asker, vhost, exchange, key, Permission::write); !allowed)
    return allowed;
  const auto* internal = internal_topic_permission(broker, asker.who, vhost, exchange);
  if (!asker.who.remote && (internal == nullptr || internal->write.find('/') != std::string::npos))
    return {};
  const std::string delivered = routing::key_of_delivered_topic(key);
  if (delivered == key ||
      (!routed_later && !reaches_mqtt_subscription(broker, vhost, exchange, key)))
    return {};
  return require_key(broker, asker, vhost, exchange, delivered, Permission::write);
}

}  // namespace

bool matches_everything(std::string_view pattern) {
  constexpr auto kEverything = std::to_array<std::string_view>(
      {".*", "^.*", ".*$", "^.*$", ".+", "^.+", ".+$", "^.+$", "^"});
  return std::ranges::count(kEverything, pattern) != 0;
}

Result<void> may_read_topics(Broker& broker, const Asker& asker,
                             const metadata::ExchangeDef& source,
                             const metadata::BindingDef& binding) {
  if (!checks_topics(broker, asker, source, Permission::read)) return {};
  const auto require = [&](std::string_view key) {
    return require_key(broker, asker, source.vhost, source.name, key, Permission::read);
  };
  auto allowed = require(binding.routing_key);
  if (!allowed || !binding.destination.starts_with(routing::kMqttQueuePrefix)) return allowed;
  const std::string matched =
      routing::key_of_matched_filter(binding.routing_key, binding.arguments);
  return matched == binding.routing_key ? allowed : require(matched);
}

Result<void> may_read_all_topics(const Broker& broker, const access::Identity& who,
                                 std::string_view vhost, std::string_view exchange) {
  if (!restricts_keys(broker, who, vhost, exchange, Permission::read) ||
      may_use_every_key(broker, who, vhost, exchange, Permission::read))
    return {};
  return make_error(
      Errc::permission_denied,
      fmt::format("access to topic '#' in exchange '{}' in vhost '{}' refused for user '{}'",
                  exchange, vhost, who.name));
}

Result<void> may_write_topics(Broker& broker, const Asker& asker,
                              const metadata::ExchangeDef& exchange,
                              std::span<const std::string_view> keys) {
  if (!checks_topics(broker, asker, exchange, Permission::write)) return {};
  for (const std::string_view key : keys)
    if (auto allowed = may_write_key(broker, asker, exchange.vhost, exchange.name, key,
                                     delays_topics(exchange));
        !allowed)
      return allowed;
  return {};
}

Result<void> may_forward_topics(Broker& broker, const Asker& asker, std::string_view vhost,
                                std::string_view exchange, std::optional<std::string_view> key) {
  const auto* def = broker.catalogue().find_exchange(vhost, exchange);
  // A remote backend cannot list its restrictions, so the key "#" stands for every key.
  if (asker.who.remote && def != nullptr && def->type == "topic")
    return may_write_key(broker, asker, vhost, exchange, key.value_or("#").substr(0, kMaxNameBytes),
                         true);
  // A scope may cover many exchanges, so it does not show that a missing one will have topics.
  const bool has_topics =
      def == nullptr ? !asker.who.token : def->type == "topic" || delays_topics(*def);
  if (exchange.empty() || !has_topics ||
      !restricts_keys(broker, asker.who, vhost, exchange, Permission::write))
    return {};
  // A dead letter's key is cut to the length of a routing key.
  if (key)
    return may_write_key(broker, asker, vhost, exchange, key->substr(0, kMaxNameBytes), true);
  if (may_use_every_key(broker, asker.who, vhost, exchange, Permission::write)) return {};
  return make_error(Errc::permission_denied,
                    fmt::format("access to topic '#' in exchange '{}' in vhost '{}' refused for "
                                "user '{}': forwarded messages may have any routing key",
                                exchange, vhost, asker.who.name),
                    Cause::topic_refused);
}

bool has_topic_permissions(const Broker& broker, const access::Identity& who,
                           std::string_view vhost) {
  if (who.remote) return false;
  if (who.token)
    return has_key_scope(*who.token, vhost, [](const access::Scope& scope) {
      return !scope.routing_key->matches("");
    });
  return std::ranges::any_of(broker.catalogue().topic_permissions(), [&](const auto& def) {
    return def.user == who.name && def.vhost == vhost;
  });
}

}  // namespace warren::broker
