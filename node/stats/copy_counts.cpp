#include "node/stats/copy_counts.h"

#include <algorithm>

#include "node/queues/logs/copy_machine.h"

namespace warren::server {

CopyCounts copy_counts(App& app, metadata::QueueUid uid) {
  CopyCounts counts;
  if (const auto proxy =
          std::dynamic_pointer_cast<broker::QueueProxy>(app.broker().queues().endpoint(uid)))
    counts.consumers = proxy->waiting_consumer_count();
  auto& replica = app.group()->replica();
  const raft::Core* core = replica.core(uid);
  const auto* copy = queue_logs::sound_copy(replica, uid);
  if (core == nullptr || copy == nullptr) return counts;
  counts.applied = core->applied_index();
  counts.messages = copy->messages();
  counts.stored = copy->size().stored;
  if (copy->is_stream())
    counts.bytes = counts.stored;
  else if (const auto ledger = copy->ledger())
    counts.bytes = ledger->recorded().tally.bytes;
  return counts;
}

bool stands_in_for_leader(App& app, const metadata::QueueDef& def) {
  const auto& queues = app.broker().queues();
  if (!def.moves() || def.delays || queues.served(def.uid)) return false;
  const std::uint64_t self = app.group()->self().value;
  const auto runs = [&](std::uint64_t member) {
    return member == self ||
           app.group()->standings().can(raft::NodeId(member), membership::Ability::run);
  };
  if (const std::uint64_t leader = queues.leader_of(def.uid); leader != 0 && runs(leader))
    return false;
  const auto first = std::ranges::find_if(def.replicas, runs);
  return first != def.replicas.end() && *first == self;
}

}  // namespace warren::server
