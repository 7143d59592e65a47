// A cluster of two nodes loses one of them for a while, and the operator types `rabbitmqctl
// go_on_alone` on the other. Nothing that was confirmed may be lost by that.

#include <algorithm>

#include "tests/simulation/queues/queues.h"

namespace warren::simulation {

/// The node that was lost last has learned that the other one went on. Until then its vote on the
/// metadata is missing, and the command refuses.
bool Queues::has_followed_survivor() const {
  for (const auto& host : hosts_) {
    if (host->gone) continue;
    if (!host->up() || host->away) return false;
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
  world_.after(noticed, [this, &survivor, &lost, alone] { go_on_alone(survivor, lost, alone); });
}

/// The command may refuse, and the survivor may end before it answers.
void Queues::go_on_alone(Host& survivor, Host& lost, Micros alone) {
  const Micros longest_answer = site_.lifecycle_options.connect_timeout_ms * 1000;
  world_.after((lost.machine.has_power ? 0 : longest_answer) + alone,
               [this, &survivor, &lost, life = survivor.life] {
                 if (life == survivor.life) check_survivor(survivor);
                 lost.away = false;
                 lost.start();
               });
  on(survivor, [this, &survivor, other = lost.id] {
    std::vector<QueueUid> shared = survivor.replica->groups();
    std::erase_if(shared, [&](QueueUid uid) {
      return !survivor.replica->core(uid)->config().is_voter(other);
    });
    const auto note = [this, &survivor, shared](const Result<std::string>& answer) {
      if (!answer) return world_.trace("go_on_alone is refused: {}", answer.error().text);
      for (const QueueUid uid : shared) {
        const raft::Core* core = survivor.replica->core(uid);
        if (core == nullptr || core->config().voters != std::vector{survivor.id}) continue;
        world_.trace("n{} goes on alone with q{}", survivor.id.value, uid);
        went_on_at_[uid] = core->log().last_index();
      }
    };
    survivor.machine.process->lifecycle().two_node_failover().go_on_alone(note);
  });
}

void Queues::check_survivor(const Host& survivor) {
  for (const auto& [uid, index] : went_on_at_) {
    if (catalogue_.find_queue(uid) == nullptr) continue;
    if (leader_of(uid) != &survivor)
      throw Violation{"survivor-goes-on",
                      fmt::format("n{} does not lead q{} alone", survivor.id.value, uid)};
    ++went_alone_;
  }
}

}  // namespace warren::simulation
