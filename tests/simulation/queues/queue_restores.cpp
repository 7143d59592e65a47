#include "tests/simulation/queues/queue_restores.h"

#include <algorithm>
#include <vector>

#include "tests/simulation/queues/queue_witness.h"
#include "tests/simulation/queues/queue_zones.h"

namespace warren::simulation {

void Queues::Restores::inject(Micros age) {
  Host& victim = *all_.hosts_[prng_.below(all_.size_ + (all_.witness_ ? 1 : 0))];
  if (has_snapshot_ || !victim.up()) return;
  // A restored node that has the metadata's only vote goes on if no running node can tell.
  const raft::Core& metadata = *victim.replica->core(replica::kMetadataGroup);
  if (metadata.config().voters.size() < 2 || metadata.config().joint() ||
      metadata.durable_index() < metadata.config_at(metadata.log().last_index()).first)
    return;
  const auto then = replica::StoreHistory::load(victim.disc);
  // A store without a stamp is older than the feature flag, and cannot hold its node back.
  if (!then || then->last.count == 0 || !victim.disc.take_snapshot()) return;
  all_.world_.trace("a snapshot of the disc of n{} is taken", victim.id.value);
  has_snapshot_ = true;
  const auto kept = std::make_shared<const replica::StoreHistory>(*then);
  all_.world_.after(age, [this, &victim, id = victim.id, kept] {
    try_to_restore(victim, id, *kept, all_.world_.now() + 2'000'000);
  });
}

void Queues::Restores::try_to_restore(Host& victim, NodeId id, const replica::StoreHistory& then,
                                      Micros until) {
  has_snapshot_ = victim.id == id && !all_.calm_ && all_.world_.now() < until;
  if (!has_snapshot_) return;
  if (is_survivable(victim, then)) return restore(victim);
  all_.world_.after(prng_.between(1, 20'000),
                    [this, &victim, id, kept = std::make_shared<const replica::StoreHistory>(then),
                     until] { try_to_restore(victim, id, *kept, until); });
}

bool Queues::Restores::is_survivable(const Host& victim, const replica::StoreHistory& then) const {
  for (const auto& host : all_.hosts_) {
    if (host->gone) continue;
    if (!host->awake() || host->stopping || host->disc.rotten() ||
        !host->app->group().guard().may_lead_queues())
      return false;
    if (host.get() == &victim) continue;
    // The other copies of a deleted queue are gone, so no node keeps what the victim would forget.
    if (std::ranges::any_of(all_.truths_, [&](const auto& queue) {
          return queue.second->is_deleted() && host->replica->core(queue.first) != nullptr;
        }))
      return false;
    auto theirs = replica::StoreHistory::load(host->disc);
    if (!theirs || then.contains(theirs->marks[victim.id])) return false;
  }
  return std::ranges::all_of(victim.replica->groups(),
                             [&](QueueUid uid) { return is_kept_elsewhere(victim, uid); });
}

bool Queues::Restores::is_kept_elsewhere(const Host& victim, QueueUid uid) const {
  const auto* def = all_.catalogue_.find_queue(uid);
  if (def == nullptr && uid != replica::kMetadataGroup) return true;
  const Host* leader = all_.leader_of(uid);
  if (leader == nullptr) return false;
  const raft::Core& core = *leader->replica->core(uid);
  // A deposed leader does not know what the victim has confirmed alone since.
  if (core.term() < victim.replica->core(uid)->term()) return false;
  return std::ranges::any_of(all_.hosts_, [&](const auto& host) {
    const raft::Core* copy = host->up() ? host->replica->core(uid) : nullptr;
    return host.get() != &victim && copy != nullptr &&
           (def == nullptr || def->has_copy(host->id.value)) &&
           copy->log().last_term() == core.term() && copy->durable_index() >= core.commit_index();
  });
}

/// The other hosts keep running, or some lose power as well and may return after the victim.
void Queues::Restores::restore(Host& victim) {
  all_.world_.trace("the disc of n{} goes back in time", victim.id.value);
  has_snapshot_ = false;
  ++restored_;
  victim.may_rejoin = true;
  ++all_.disturbances_;
  if (all_.witness_) all_.witness_->restored(victim);
  // The time limits of the zones hold only while no host stops.
  if (all_.zones_) all_.zones_->inject({.kind = FaultKind::setback});
  const bool others_stop = prng_.chance(1, 2);
  for (const auto& host : all_.hosts_) {
    const bool is_victim = host.get() == &victim;
    if (!host->up() || (!is_victim && !(others_stop && prng_.chance(2, 3)))) continue;
    host->stop(prng_.chance(1, 2));
    all_.world_.after(prng_.between(1, is_victim ? 1'000'000 : 4'000'000),
                      [&host] { host->start(); });
  }
  victim.disc.restore_snapshot();
}

}  // namespace warren::simulation
