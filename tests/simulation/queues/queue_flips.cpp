#include "tests/simulation/queues/queue_flips.h"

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
  const std::string key = storage::log_key(stored_log_of(victim.disc, uid), index);
  const auto row = victim.disc.get(storage::Keyspace::log, key);
  if (!row || !*row || !victim.disc.flip(key)) return false;
  undo_if_beyond_repair(victim, {uid, index, key, **row}, false);
  all_.world_.trace("a bit flips in entry {} of q{} on n{}", index, uid, victim.id.value);
  return true;
}

/// The last sound copy may drop an entry after the flip, because its checkpoint covers it. If that
/// copy is also behind the damaged ones, it can neither supply the entry nor lead a rebuild.
bool Queues::Flips::is_beyond_repair(const Host& victim, const Original& entry) const {
  const replica::ClosedCopy* closed = victim.up() ? victim.repair->closed(entry.uid) : nullptr;
  if (closed == nullptr || !victim.repair->is_lost(entry.uid, entry.index)) return false;
  return std::ranges::none_of(all_.hosts_, [&](const auto& other) {
    if (other.get() == &victim || other->gone) return false;
    if (!other->up() || other->repair->closed_entry(entry.uid, entry.index)) return true;
    const raft::Core* core = other->replica->core(entry.uid);
    if (core == nullptr) return false;
    const bool can_lead =
        core->config().is_voter(other->id) && core->log().end() >= closed->survey.end;
    return can_lead || std::ranges::count(readable(*other, entry.uid), entry.index) != 0;
  });
}

/// Such a queue has to wait for an operator. After it has waited for a while, the entry is
/// put back, so that the run can show that the cluster has lost nothing in the meantime.
void Queues::Flips::undo_if_beyond_repair(Host& victim, const Original& entry, bool was_calm) {
  if (was_calm && is_beyond_repair(victim, entry)) {
    all_.world_.trace("entry {} of q{} is beyond repair, and is put back on n{}", entry.index,
                      entry.uid, victim.id.value);
    storage::WriteBatch batch;
    batch.put(storage::Keyspace::log, entry.key, entry.row);
    victim.stop(false);
    (void)victim.disc.write(batch, storage::Durability::synced);
    return victim.start();
  }
  auto kept = std::make_shared<const Original>(entry);
  all_.world_.after(10'000'000, [this, &victim, kept = std::move(kept), calm = all_.calm_] {
    const auto is_it = [&](const storage::LostRows& rows) { return rows.from == kept->key; };
    if (std::ranges::any_of(victim.disc.lost(), is_it)) undo_if_beyond_repair(victim, *kept, calm);
  });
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
