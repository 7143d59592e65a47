#include "tests/simulation/queue_flips.h"

#include <algorithm>
#include <set>

#include "base/bytes.h"
#include "cluster/replica/records.h"

namespace warren::simulation {

namespace {

/// The uid under which the disc keeps the group's log; 0 = it has none.
storage::GroupUid stored_log_of(const Disc& disc, storage::GroupUid group) {
  const auto row = disc.get(storage::Keyspace::hard_state, replica::group_key(group));
  if (!row || !*row) return 0;
  const auto record = replica::decode_record(**row);
  return record ? record->log_uid : 0;
}

}  // namespace

std::unique_ptr<replica::CopyRepair> Queues::Flips::make_repair(Host& host) {
  const auto holders = [&host](storage::GroupUid uid) {
    std::vector<NodeId> nodes;
    const auto* def = host.broker->catalogue().find_queue(uid);
    if (def == nullptr) return nodes;
    for (const std::uint64_t member : def->replicas) nodes.emplace_back(member);
    for (const std::uint64_t member : def->leaving) nodes.emplace_back(member);
    return nodes;
  };
  return std::make_unique<replica::CopyRepair>(
      *host.replica, replica::CopyRepair::Links{
                         &host.disc, [](storage::GroupUid) { return true; }, [] { return true; },
                         holders, [](storage::GroupUid uid) { return fmt::format("q{}", uid); }});
}

std::vector<raft::Index> Queues::Flips::readable(const Host& host, QueueUid uid) {
  std::vector<raft::Index> indexes;
  const raft::Core* core = host.up() ? host.replica->core(uid) : nullptr;
  const storage::GroupUid log = core == nullptr ? 0 : stored_log_of(host.disc, uid);
  if (core == nullptr || log == 0) return indexes;
  const raft::Index last = std::min(core->commit_index(), core->durable_index());
  for (raft::Index from = 0; from <= last;) {
    const auto rows = host.disc.scan(storage::Keyspace::log, storage::log_key(log, from),
                                     storage::log_key(log, last + 1));
    storage::Iterator& at = **rows;
    const auto index = [&at] { return load_be<raft::Index>(at.key().data() + sizeof log); };
    for (; at.valid(); at.next()) indexes.push_back(index());
    if (at.status()) break;
    from = index() + 1;  // The simulated disc stops at the unreadable row.
  }
  return indexes;
}

bool Queues::Flips::flip(Host& victim, QueueUid uid) {
  constexpr std::uint64_t kRecent = 8;
  std::set<raft::Index> elsewhere;
  for (const auto& other : all_.hosts_)
    if (other.get() != &victim)
      for (const raft::Index index : readable(*other, uid)) elsewhere.insert(index);
  std::vector<raft::Index> indexes = readable(victim, uid);
  std::erase_if(indexes, [&](raft::Index index) { return !elsewhere.contains(index); });
  if (indexes.empty()) return false;
  // The messages of recent entries are most likely still in the queue.
  const std::uint64_t among =
      prng_.chance(1, 2) ? indexes.size() : std::min<std::uint64_t>(indexes.size(), kRecent);
  const raft::Index index = indexes[indexes.size() - 1 - prng_.below(among)];
  if (!victim.disc.flip(storage::log_key(stored_log_of(victim.disc, uid), index))) return false;
  all_.world_.trace("a bit flips in entry {} of q{} on n{}", index, uid, victim.id.value);
  return true;
}

void Queues::Flips::inject(Host& host) {
  std::vector<QueueUid> uids = all_.kinds_->groups();
  uids.insert(uids.end(), {7, 9, 7, 9});
  const QueueUid uid = uids[prng_.below(uids.size())];
  const bool everywhere = prng_.chance(1, 2);
  std::vector<Host*> victims;
  for (const auto& each : all_.hosts_)
    if ((everywhere || each.get() == &host) && flip(*each, uid)) victims.push_back(each.get());
  for (Host* victim : victims) {
    if (prng_.chance(1, 3)) {
      victim->disc.start();
    } else if (prng_.chance(1, 2)) {
      victim->stop(true);
      all_.world_.after(prng_.between(1'000, 500'000), [victim] { victim->start(); });
    }
  }
}

std::string Queues::Flips::unrepaired() const {
  for (const auto& host : all_.hosts_)
    if (host->up() && !host->repair->damaged().empty())
      return fmt::format("the copy of q{} on n{} is damaged", host->repair->damaged().front(),
                         host->id.value);
  return "";
}

}  // namespace warren::simulation
