#include "node/broker/deletion/replaced_queue.h"

#include "node/broker/broker.h"
#include "node/queues/contents/served_contents.h"

namespace warren::broker {
namespace {

bool has_leader_within_reach(Broker& broker, const metadata::QueueDef& def) {
  if (const auto queue = broker.queues().queue(def.uid))
    return def.replicas.size() <= 1 || ServedContents::is_current(*queue);
  const std::uint64_t leader = def.moves() ? broker.queues().leader_of(def.uid) : def.home;
  return leader == broker.options().self ? broker.queues().served(def.uid) != nullptr
                                         : leader != 0 && !broker.env().suspects(leader);
}

}  // namespace

/// A publish that waits for a leader is checked by its GroupQueue when that leader appears.
bool may_confirm_for_replaced_queue(Broker& broker, metadata::QueueUid uid) {
  if (broker.env().freshness().is_current) return false;
  if (!broker.env().lacks_majority()) return true;
  const metadata::QueueDef* const def = broker.catalogue().find_queue(uid);
  return def != nullptr && def->outlasts_clients() && has_leader_within_reach(broker, *def);
}

}  // namespace warren::broker
