#include "node/clients/delay_rights.h"

#include <fmt/format.h>

#include <set>
#include <string>
#include <vector>

#include "node/access/remote_login.h"
#include "node/broker/policies/policy.h"
#include "node/clients/topic_rights.h"

namespace warren::broker {

using access::Permission;
using access::ResourceKind;

namespace {

/// Bounds the work of one check. A remote login must also remember all of its answers at once.
constexpr std::size_t kDelayDestinationsMax = 1'000;
static_assert(kDelayDestinationsMax + 16 <= access::RemoteLogin::kAnswersMax);

/// Follows bindings and alternate exchanges. The result is empty if there are too many
/// destinations, or if the default exchange is among them.
std::set<std::string_view> queues_behind(const Broker& broker,
                                         const metadata::ExchangeDef& exchange) {
  const auto& bindings = broker.catalogue().find_vhost(exchange.vhost)->bindings;
  std::set<std::string_view> queues, visited;
  std::vector<std::string> open{exchange.name};
  for (std::size_t steps = 0; !open.empty();) {
    if (open.back().empty()) return {};
    const auto* source = broker.catalogue().find_exchange(exchange.vhost, open.back());
    open.pop_back();
    if (source == nullptr || !visited.insert(source->name).second) continue;
    if (auto alternate = effective_alternate_exchange(*source, broker.policies_for(*source))) {
      if (++steps > kDelayDestinationsMax) return {};
      open.push_back(std::move(*alternate));
    }
    auto at = bindings.lower_bound({source->name, "", false, "", ""});
    while (at != bindings.end() && at->first.source == source->name) {
      if (++steps > kDelayDestinationsMax) return {};
      const metadata::BindingKey& key = at->first;
      // Each search skips the other bindings to the same destination.
      if (key.to_queue) {
        queues.insert(key.destination);
        at = bindings.lower_bound({key.source, key.destination + '\0', false, "", ""});
      } else {
        open.push_back(key.destination);
        at = bindings.lower_bound({key.source, key.destination, true, "", ""});
      }
    }
  }
  return queues;
}

/// A backend that has not answered has not refused either.
bool is_definite_refusal(const Result<void>& check) {
  return !check && !access::is_pending(check.error()) && !access::is_backend_failure(check.error());
}

}  // namespace

Result<void> may_change_delayed_messages(Broker& broker, const Asker& asker,
                                         const metadata::ExchangeDef& exchange) {
  const auto require = [&](Permission permission, ResourceKind kind, std::string_view name) {
    return broker.access().require(asker.who, exchange.vhost, permission, kind, name);
  };
  auto allowed = require(Permission::configure, ResourceKind::exchange, exchange.name);
  if (!is_definite_refusal(allowed)) return allowed;
  allowed = require(Permission::write, ResourceKind::exchange, exchange.name);
  if (allowed)
    allowed = may_forward_topics(broker, asker, exchange.vhost, exchange.name, std::nullopt);
  if (!is_definite_refusal(allowed)) return allowed;
  // Without any queue the refusal stands, because the messages may be for queues that come later.
  for (const std::string_view name : queues_behind(broker, exchange)) {
    const metadata::QueueDef* queue = broker.catalogue().find_queue(exchange.vhost, name);
    if (queue == nullptr || queue->type == metadata::QueueType::stream)
      allowed = make_error(Errc::permission_denied, "the queue cannot be purged");
    else
      allowed = may_use_queue(broker, asker, *queue);
    if (allowed) allowed = require(Permission::read, ResourceKind::queue, name);
    if (!allowed) break;
  }
  if (!is_definite_refusal(allowed)) return allowed;
  return make_error(
      Errc::permission_denied,
      fmt::format("access to the delayed messages of exchange '{}' in vhost '{}' refused for user "
                  "'{}': cancelling and releasing need the permission to write to or configure the "
                  "exchange, or to purge every queue that it leads to",
                  exchange.name, exchange.vhost, asker.who.name));
}

}  // namespace warren::broker
