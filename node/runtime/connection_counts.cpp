#include "node/runtime/connection_counts.h"

#include <map>
#include <utility>

#include "node/broker/broker.h"

namespace warren::server {

namespace {

/// Sums counts by name, in the order in which the names first appear.
struct NamedSums {
  membership::NamedValues<std::uint64_t> sums;
  std::map<std::string_view, std::size_t> positions;

  /// Requires: `name` outlives this object.
  void add(std::string_view name, std::uint64_t count) {
    const auto [at, is_new] = positions.try_emplace(name, sums.size());
    if (is_new) sums.emplace_back(name, 0);
    sums[at->second].second += count;
  }
};

}  // namespace

membership::NodeBrief::LimitedUse connection_counts(broker::Broker& broker) {
  const auto& catalogue = broker.catalogue();
  NamedSums vhosts, users, channels;
  for (const auto& [name, vhost] : catalogue.vhosts())
    if (access::limit_of(vhost.def.limits, "max-connections"))
      if (const auto* runtime = broker.vhost(name)) vhosts.add(name, runtime->connections);
  bool any = false;
  for (const auto& [name, user] : catalogue.users()) any = any || !user.limits.empty();
  if (any)
    for (const auto& [id, session] : broker.sessions()) {
      const auto* user = catalogue.find_user(session->user());
      if (user == nullptr || session->info().state != broker::ClientState::running) continue;
      if (access::limit_of(user->limits, "max-connections")) users.add(user->name, 1);
      if (access::limit_of(user->limits, "max-channels"))
        channels.add(user->name, session->info().channels);
    }
  return {{"vhosts", std::move(vhosts.sums)},
          {"users", std::move(users.sums)},
          {"channels", std::move(channels.sums)}};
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
