#include "node/runtime/connection_counts.h"

#include <utility>

#include "node/broker/broker.h"
#include "node/broker/quotas/quotas.h"

namespace warren::server {

membership::NodeBrief::LimitedUse connection_counts(broker::Broker& broker) {
  const auto& catalogue = broker.catalogue();
  membership::NamedValues<std::uint64_t> vhosts, users, channels;
  for (const auto& [name, vhost] : catalogue.vhosts())
    if (access::limit_of(vhost.def.limits, "max-connections"))
      if (const auto* runtime = broker.vhost(name)) vhosts.emplace_back(name, runtime->connections);
  for (const auto& [name, user] : catalogue.users()) {
    if (user.limits.empty()) continue;
    const auto open = broker.clients().quotas().users().of(name);
    if (open.connections == 0) continue;
    if (access::limit_of(user.limits, "max-connections"))
      users.emplace_back(name, open.connections);
    if (access::limit_of(user.limits, "max-channels")) channels.emplace_back(name, open.channels);
  }
  return {{"vhosts", std::move(vhosts)},
          {"users", std::move(users)},
          {"channels", std::move(channels)}};
}

std::uint64_t used_in(const membership::NodeBrief* brief, std::string_view kind,
                      std::string_view name) {
  if (brief == nullptr) return 0;
  for (const auto& [key, counts] : brief->limited_use)
    if (key == kind) return membership::value_named(counts, name);
  return 0;
}

bool ReportedConnectionCounts::has_news(broker::Broker& broker, Millis now) {
  constexpr Millis kLookEvery = 1'000, kRest = 100;
  const auto& totals = broker.totals;
  const std::uint64_t changes = totals.connections_created + totals.connections_closed +
                                totals.channels_created + totals.channels_closed;
  const bool again = tell_again_ != 0 && now >= tell_again_;
  if (again) tell_again_ = 0;
  if (now - looked_ < (changes == changes_ ? kLookEvery : kRest)) return again;
  changes_ = changes;
  looked_ = now;
  membership::NodeBrief::LimitedUse use = connection_counts(broker);
  if (use == use_) return again;
  use_ = std::move(use);
  tell_again_ = now + kLookEvery;
  return true;
}

}  // namespace warren::server
