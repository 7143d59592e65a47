#include "node/runtime/connection_counts.h"

#include <utility>

#include "node/broker/broker.h"

namespace warren::server {

namespace json = boost::json;

namespace {

void add(json::object& to, std::string_view name, std::uint64_t count) {
  json::value& sum = to[name];
  sum = (sum.is_uint64() ? sum.get_uint64() : 0) + count;
}

}  // namespace

json::object connection_counts(broker::Broker& broker) {
  const auto& catalogue = broker.catalogue();
  json::object vhosts, users, channels;
  for (const auto& [name, vhost] : catalogue.vhosts())
    if (access::limit_of(vhost.def.limits, "max-connections"))
      if (const auto* runtime = broker.vhost(name)) add(vhosts, name, runtime->connections);
  bool any = false;
  for (const auto& [name, user] : catalogue.users()) any = any || !user.limits.empty();
  if (any)
    for (const auto& [id, session] : broker.sessions()) {
      const auto* user = catalogue.find_user(session->user());
      if (user == nullptr || session->info().state != broker::ClientState::running) continue;
      if (access::limit_of(user->limits, "max-connections")) add(users, user->name, 1);
      if (access::limit_of(user->limits, "max-channels"))
        add(channels, user->name, session->info().channels);
    }
  return {{"vhosts", std::move(vhosts)},
          {"users", std::move(users)},
          {"channels", std::move(channels)}};
}

std::uint64_t used_in(const json::value* brief, std::string_view kind, std::string_view name) {
  const json::value* at = brief;
  for (const std::string_view key : {std::string_view("limited_use"), kind, name})
    at = at == nullptr || !at->is_object() ? nullptr : at->get_object().if_contains(key);
  boost::system::error_code wrong;
  const auto number = at == nullptr ? 0 : at->to_number<std::uint64_t>(wrong);
  return wrong ? 0 : number;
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
  json::object use = connection_counts(broker);
  if (use == use_) return again;
  use_ = std::move(use);
  tell_again_ = now + kLookEvery;
  return true;
}

}  // namespace warren::server
