#include "tests/simulation/queues/queue_disc_use.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/bytes.h"
#include "cluster/replica/records.h"

namespace warren::simulation {

/// Counts a copy only while its machine stands at its checkpoint. Otherwise the machine cannot tell
/// which entries the checkpoint needs.
std::uint64_t Queues::DiscUse::kept_bytes(Host& host, QueueUid uid) {
  const Disc::OnLoop checker(host.disc, false);
  const raft::Core& core = *host.replica->core(uid);
  const auto row = host.disc.get(storage::Keyspace::hard_state, replica::group_key(uid));
  if (!row || !*row) return 0;
  const auto record = replica::decode_record(**row);
  if (!record || record->base.index != core.applied_index()) return 0;
  const replica::StateMachine& machine = *host.replica->machine(uid);
  const auto live = replica::live_entries(machine, record->base.index);
  const raft::Index end = std::min(record->base.index + 1, machine.live_from());
  const storage::Floor floor = host.disc.floor_of(record->log_uid);
  const auto rows = host.disc.scan(storage::Keyspace::log, storage::log_key(record->log_uid, 0),
                                   storage::log_key(record->log_uid, end));
  std::uint64_t bytes = 0;
  for (; rows && (*rows)->valid(); (*rows)->next()) {
    const auto index = load_be<raft::Index>((*rows)->key().data() + sizeof(storage::GroupUid));
    if (!floor.is_dead(index) && !(live && live->next(index) == index))
      bytes += (*rows)->value().size();
  }
  return bytes;
}

std::map<QueueUid, std::uint64_t> Queues::DiscUse::staged_chunks() const {
  std::map<QueueUid, std::uint64_t> chunks;
  for (const auto& host : all_.hosts_)
    for (const QueueUid uid : host->awake() ? host->replica->groups() : std::vector<QueueUid>()) {
      const auto row = host->disc.get(storage::Keyspace::hard_state, replica::group_key(uid));
      if (!row || !*row) continue;
      const auto record = replica::decode_record(**row);
      if (record && record->staged) chunks[uid] += record->staged->next;
    }
  return chunks;
}

void Queues::DiscUse::look() {
  // A snapshot keeps what has been consumed since it began, and a checkpoint takes its time.
  constexpr int kLooksAllowed = 15;
  constexpr std::uint64_t kUncountedPerGroup = 256;
  all_.world_.after(1'000'000, [this] { look(); });
  auto staged = staged_chunks();
  for (const auto& host : all_.hosts_) {
    std::uint64_t bytes = 0, allowed = all_.group_options_.kept_bytes;
    for (const QueueUid uid : host->awake() ? host->replica->groups() : std::vector<QueueUid>()) {
      const bool sends_snapshot =
          all_.leader_of(uid) == host.get() && staged[uid] > staged_before_[uid];
      if (!sends_snapshot) bytes += kept_bytes(*host, uid);
      allowed += kUncountedPerGroup;
    }
    int& over = looks_over_[host->slot];
    over = bytes > allowed ? over + 1 : 0;
    if (over > kLooksAllowed)
      throw Violation{"disc-use-is-bounded",
                      fmt::format("n{} keeps {} bytes of consumed entries, and may keep {}",
                                  host->id.value, bytes, allowed)};
  }
  staged_before_ = std::move(staged);
}

}  // namespace warren::simulation
