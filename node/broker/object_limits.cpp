#include "node/broker/object_limits.h"

#include <fmt/format.h>

#include <algorithm>

#include "node/broker/broker.h"
#include "node/broker/definitions/admission.h"
#include "node/broker/oversight/queue_protection.h"

namespace warren::broker {

namespace {

/// Of one kind of object that a node's settings limit.
struct Counted {
  std::optional<std::uint64_t> limit;
  std::uint64_t now{0};
  bool full(std::uint64_t more) {
    now += more;
    return limit && now > *limit;
  }
  Error refusal(const std::string& what, const char* kind, const char* advice = "") const {
    return make_error(Errc::exhausted,
                      fmt::format("cannot declare {}: {} limit in cluster ({}) is reached{}", what,
                                  kind, *limit, advice));
  }
};

}  // namespace

Result<void> check_limits(const Broker& broker, std::span<const metadata::Command> commands) {
  const BrokerOptions& options = broker.options();
  const metadata::Catalogue& catalogue = broker.catalogue();
  if (auto allowed = options.access.restrictions.check(commands, catalogue); !allowed)
    return allowed;
  for (const auto& command : commands) {
    if (auto admitted = check_admission(command, catalogue); !admitted) return admitted;
    if (auto allowed = check_deletion(broker, command); !allowed) return allowed;
  }
  Counted queues{options.queues_max}, exchanges{options.exchanges_max}, vhosts{options.vhosts_max};
  if (!queues.limit && !exchanges.limit && !vhosts.limit) return {};
  vhosts.now = catalogue.vhosts().size();
  queues.now = count_queues(catalogue);
  const auto is_exchange = [](const auto& command) {
    return std::holds_alternative<metadata::DeclareExchange>(command);
  };
  if (exchanges.limit && std::ranges::any_of(commands, is_exchange))
    for (const auto& [name, vhost] : catalogue.vhosts()) exchanges.now += vhost.exchanges.size();
  for (const auto& command : commands) {
    if (const auto* queue = std::get_if<metadata::DeclareQueue>(&command)) {
      const auto& def = queue->def;
      if (catalogue.find_queue(def.vhost, def.name) == nullptr && queues.full(1))
        return queues.refusal(fmt::format("queue '{}' in vhost '{}'", def.name, def.vhost), "queue",
                              "; see the setting cluster_queue_limit");
    } else if (const auto* exchange = std::get_if<metadata::DeclareExchange>(&command)) {
      const auto& def = exchange->def;
      if (catalogue.find_exchange(def.vhost, def.name) == nullptr && exchanges.full(1))
        return exchanges.refusal(fmt::format("exchange '{}' in vhost '{}'", def.name, def.vhost),
                                 "exchange");
    } else if (const auto* vhost = std::get_if<metadata::PutVhost>(&command)) {
      if (catalogue.find_vhost(vhost->def.name) == nullptr && vhosts.full(1))
        return vhosts.refusal(fmt::format("vhost '{}'", vhost->def.name), "vhost");
    }
  }
  return {};
}

}  // namespace warren::broker
