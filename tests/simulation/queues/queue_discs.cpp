#include "tests/simulation/queues/queue_discs.h"

#include <algorithm>

namespace warren::simulation {

bool Queues::SecondDisc::lasts(const Pair& pair, QueueUid uid) const {
  if (pair.follower == nullptr || pair.disturbances != all_.disturbances_ ||
      pair.since <= all_.disturbed_at_ || all_.leader_of(uid) != pair.leader)
    return false;
  const Host &leader = *pair.leader, &follower = *pair.follower;
  const Network& network = all_.network_;
  if (network.loss_permille != 0 || network.slow_permille != 0 ||
      network.cut(leader.slot, follower.slot) || network.cut(follower.slot, leader.slot))
    return false;
  const raft::Core& core = *leader.replica->core(uid);
  const raft::Core* copy = follower.awake() ? follower.replica->core(uid) : nullptr;
  return copy != nullptr && core.term() == pair.term && copy->term() == pair.term &&
         core.config().is_member(follower.id) && !leader.suspects(follower.id.value) &&
         !follower.stopping && !leader.app->group().standings().of(follower.id).main_reason() &&
         follower.disc.holds(uid, pair.committed);
}

void Queues::SecondDisc::look() {
  all_.world_.after(100'000, [this] { look(); });
  for (const QueueUid uid : {QueueUid{7}, QueueUid{9}}) {
    Pair& pair = pairs_[uid];
    const Host* leader = all_.leader_of(uid);
    if (leader == nullptr) {
      pair = {};
      continue;
    }
    const raft::Core& core = *leader->replica->core(uid);
    const auto begin_with = [&](const auto& other) {
      pair = {leader,         other.get(),        core.term(),
              pair.committed, all_.disturbances_, all_.world_.now()};
      return other.get() != leader && lasts(pair, uid);
    };
    if (!lasts(pair, uid) && std::ranges::none_of(all_.hosts_, begin_with)) pair = {};
    pair.committed = core.commit_index();
  }
}

void Queues::SecondDisc::confirmed(QueueUid uid, MessageId id) {
  constexpr Micros kNoticed = 1'000'000;  // The leader knows by then that the copy is up to date.
  const auto found = pairs_.find(uid);
  // A dead letter may have the id of a published message.
  if (found == pairs_.end() || all_.truth(uid).takes_dead_letters()) return;
  const Pair& pair = found->second;
  if (!lasts(pair, uid)) return;
  const auto arrival = all_.truth(uid).arrival(id);
  if (!arrival || arrival->at < pair.since + kNoticed) return;
  const auto discs = std::ranges::count_if(
      all_.hosts_, [&](const auto& host) { return host->disc.holds(uid, arrival->index); });
  if (discs < 2)
    throw Violation{"confirm-on-two-discs",
                    fmt::format("q{} {}.{} is confirmed on one disc, though n{} is up to date", uid,
                                id.publisher, id.number, pair.follower->id.value)};
  if (pair.leader->replica->core(uid)->config().voters.size() == 1) ++all_.beyond_majority_;
}

}  // namespace warren::simulation
