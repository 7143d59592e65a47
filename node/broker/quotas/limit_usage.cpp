#include "node/broker/quotas/limit_usage.h"

#include <cmath>
#include <utility>

#include "node/access/limit_names.h"
#include "node/broker/broker.h"
#include "node/broker/publish_holds.h"
#include "node/broker/quotas/quotas.h"

namespace warren::broker {

namespace {

constexpr std::size_t kLeaderlessExamined = 128;

/// Returns false if the limit is not one of the publish rate.
bool fill_rate_usage(const RateLimits& rates, LimitUsage& row) {
  if (row.limit != access::kMaxPublishRate && row.limit != access::kMaxPublishByteRate)
    return false;
  const RateUnit unit = row.limit == access::kMaxPublishRate ? RateUnit::messages : RateUnit::bytes;
  row.used = static_cast<std::uint64_t>(std::round(rates.rate_of(row.scope, row.name, unit)));
  row.waiting = rates.waiting_at(row.scope, row.name);
  return true;
}

Figure used_by_vhost(Broker& broker, const StoredBytes& stored, const metadata::Vhost& vhost,
                     std::string_view limit) {
  const std::string& name = vhost.def.name;
  if (limit == access::kMaxQueues) return vhost.queues.size();
  if (limit == access::kMaxMqttSessions) return vhost.client_state.count(metadata::kSessionEntry);
  if (limit == access::kMaxRetainedMessages)
    return vhost.client_state.count(metadata::kRetainedEntry);
  if (limit == access::kMaxStoredBytes) return stored.of(name);
  const VhostRuntime* runtime = broker.vhost(name);
  return (runtime == nullptr ? 0 : runtime->connections) +
         broker.env().used_elsewhere("vhosts", name);
}

}  // namespace

StoredBytes::StoredBytes(Broker& broker)
    : broker_(broker),
      all_lack_a_leader_(broker.queues().leaderless().size() > kLeaderlessExamined) {
  if (all_lack_a_leader_) return;
  const Queues& queues = broker.queues();
  for (const metadata::QueueUid uid : queues.leaderless()) {
    const auto queue = queues.endpoint(uid);
    // A new queue is empty while it elects its first leader.
    if (queue && (queues.term_of(uid) != 0 || !queue->reachable() || broker.env().lacks_majority()))
      lacking_a_leader_.insert(queue->def().vhost);
  }
}

Figure StoredBytes::of(const std::string& vhost) const {
  const std::uint64_t reported = broker_.alarms().holds().stored_bytes(vhost);
  return all_lack_a_leader_ || lacking_a_leader_.contains(vhost) ? Figure::estimate(reported)
                                                                 : reported;
}

std::vector<LimitUsage> limit_usage(Broker& broker) {
  const RateLimits& rates = broker.clients().quotas().rates();
  const StoredBytes stored(broker);
  std::vector<LimitUsage> rows;
  for (const auto& [name, vhost] : broker.catalogue().vhosts())
    for (const auto& [limit, value] : vhost.def.limits) {
      if (value < 0) continue;
      LimitUsage row{LimitScope::vhost, name, limit, static_cast<std::uint64_t>(value)};
      if (!fill_rate_usage(rates, row)) row.used = used_by_vhost(broker, stored, vhost, limit);
      rows.push_back(std::move(row));
    }
  for (const auto& [name, user] : broker.catalogue().users())
    for (const auto& [limit, value] : user.limits) {
      if (value < 0) continue;
      LimitUsage row{LimitScope::user, name, limit, static_cast<std::uint64_t>(value)};
      if (!fill_rate_usage(rates, row)) {
        const UserCounts::Open here = broker.clients().quotas().users().of(name);
        row.used = limit == access::kMaxChannels
                       ? here.channels + broker.env().used_elsewhere("channels", name)
                       : here.connections + broker.env().used_elsewhere("users", name);
      }
      rows.push_back(std::move(row));
    }
  return rows;
}

}  // namespace warren::broker
