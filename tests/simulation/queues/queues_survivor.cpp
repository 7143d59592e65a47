// A cluster of two nodes loses one of them for a while, and the operator types `rabbitmqctl
// go_on_alone` on the other. Nothing that was confirmed may be lost by that.

#include <algorithm>

#include "cluster/lifecycle/two_node_failover.h"
#include "tests/simulation/queues/queues_stops.h"

namespace warren::simulation {

/// The node that was lost last has learned that the other one went on. Until then its vote on the
/// metadata is missing, and the command refuses.
bool Queues::has_followed_survivor() const {
  for (const auto& host : hosts_) {
    if (host->gone) continue;
    if (!host->up()) return false;
    for (const auto& [uid, index] : went_on_at_) {
      if (catalogue_.find_queue(uid) == nullptr) continue;
      const raft::Core* core = host->replica->core(uid);
      if (core == nullptr || std::min(core->commit_index(), core->durable_index()) < index)
        return false;
    }
  }
  return true;
}

void Queues::lose_one_of_two(Host& lost, Micros alone) {
  if (!has_followed_survivor()) return;
  Host& survivor = *hosts_[lost.slot == 0 ? 1 : 0];
  went_on_at_.clear();
  lost.stop(world_.prng.chance(1, 2));
  lost.away = true;
  const Micros noticed = 500'000 + network_.distance_us + world_.prng.between(0, 1'000'000);
  world_.after(noticed, [this, &survivor, id = lost.id] {
    on(survivor, [this, &survivor, id] { go_on_alone(survivor, id); });
  });
  world_.after(noticed + alone, [this, &survivor, &lost, life = survivor.life] {
    for (const auto& [uid, index] : went_on_at_) {
      if (life != survivor.life || catalogue_.find_queue(uid) == nullptr) continue;
      if (leader_of(uid) != &survivor)
        throw Violation{"survivor-goes-on",
                        fmt::format("n{} does not lead q{} alone", survivor.id.value, uid)};
      ++went_alone_;
    }
    lost.away = false;
    lost.start();
  });
}

void Queues::go_on_alone(Host& survivor, NodeId lost) {
  Decisions decisions(survivor);
  for (const QueueUid uid : lifecycle::lead_queues_alone(decisions, lost, nullptr).led) {
    world_.trace("n{} goes on alone with q{}", survivor.id.value, uid);
    went_on_at_[uid] = survivor.replica->core(uid)->log().last_index();
  }
  survivor.turn_due = true;
}

}  // namespace warren::simulation
