// The timers of a ReplicaNode: heartbeats, elections, checks of idle groups and the detection of a
// stalled disc.
#include <algorithm>
#include <limits>
#include <tuple>
#include <utility>

#include "cluster/replica/replica_node.h"

namespace warren::replica {

using storage::GroupUid;

namespace {

constexpr Millis kNominated = 1'000;  // then the group holds an ordinary election
constexpr Millis kRestMs = 5'000;     // the interval between checks of an idle group
// Idle groups wake within this time when a peer stops vouching for them.
constexpr Millis kSpreadMs = 100;

}  // namespace

void ReplicaNode::schedule(Group& group, Millis now) {
  constexpr Millis kSoon = 20;
  Millis at = group.core().deadline();
  if (group.busy()) at = std::min(at, now + kSoon);
  if (at >= group.due_ms) return;  // the existing timer fires first
  group.due_ms = at;
  timers_.add(at, group.uid());
}

void ReplicaNode::suspect(raft::NodeId peer) {
  logger_.info(LogArea::raft, "peer suspected node={} peer={}", options_.self.value, peer.value);
  Millis now = clock_.steady_ms();
  const auto lost = [peer](const auto& entry) { return entry.second->core().leader() == peer; };
  const auto many = std::count_if(groups_.begin(), groups_.end(), lost);
  for (auto& [uid, group] : groups_) {
    if (group->core().leader() != peer) continue;
    group->core().peer_suspected(peer, campaign_delay(*group, many), now);
    touch(*group);
  }
}

void ReplicaNode::nominate(GroupUid uid) {
  nominated_[uid] = clock_.steady_ms() + kNominated;
  Group* group = find(uid);
  if (group == nullptr || group->core().role() != raft::Role::leader) return void(stand(uid));
  group->core().tick(clock_.steady_ms());
  group->core().stand();
  touch(*group);
}

/// Campaigns in a new group. The other founders may learn of the group slightly later than they
/// hear from its candidate.
bool ReplicaNode::stand(GroupUid uid) {
  Group* group = find(uid);
  if (group == nullptr || group->core().leader() != raft::kNoNode) return false;
  group->core().tick(clock_.steady_ms());
  group->core().stand();
  touch(*group);
  return true;
}

/// Staggers the candidates when many groups lose their leader at once. Each group prefers a
/// different survivor, which spreads the new leaders. The next candidate waits until the first has
/// had time to campaign in all lost groups; otherwise both would stand and neither would win.
Millis ReplicaNode::campaign_delay(const Group& group, Millis lost) {
  constexpr Millis kPatience = 40, kGroupsPerMs = 10, kLongest = 1'000;
  auto rank_of = [&](raft::NodeId node) {
    return Prng(group.uid() * 0x9E3779B97F4A7C15ULL ^ node.value).next();
  };
  Millis before = 0;
  for (raft::NodeId node : group.core().config().voters) {
    if (node == options_.self || peers_.suspected(node)) continue;
    if (rank_of(node) < rank_of(options_.self)) ++before;
  }
  return before * (kPatience + std::min(lost / kGroupsPerMs, kLongest)) + prng_.between(0, 19);
}

/// Wakes the idle groups spread over time, because there may be thousands.
void ReplicaNode::wake_resting(Millis now) {
  for (auto& [uid, group] : groups_) {
    const Millis at = now + static_cast<Millis>(uid % kSpreadMs);
    if (group->due_ms <= at || group->core().deadline() > at) continue;
    group->due_ms = at;
    timers_.add(at, uid);
  }
}

void ReplicaNode::tick() {
  if (failed_) return;
  Millis now = clock_.steady_ms();
  watch_disc();
  peers_.look_at_backlogs(now, [this](raft::NodeId peer) { return transport_.unsent_bytes(peer); });
  for (raft::NodeId peer : peers_.evaluate(now)) suspect(peer);
  refresh_digests();
  if (peers_.doubts(now)) wake_resting(now);
  std::erase_if(nominated_,
                [&](const auto& entry) { return entry.second <= now || !stand(entry.first); });
  for (PeerTable::Due& due : peers_.due(now)) {
    Frame frame;
    frame.heartbeat = due.heartbeat;
    if (syncs_.longest_ms() != 0 && !transport_.may_be_first_release(due.peer))
      frame.heartbeat->disc_ms = static_cast<std::uint32_t>(syncs_.longest_ms());
    send(due.peer, std::move(frame));
  }
  while (timers_.any_due(now)) {
    const Timers::Timer timer = timers_.take();
    Group* group = find(timer.uid);
    if (!group || group->due_ms != timer.at) continue;
    group->due_ms = std::numeric_limits<Millis>::max();
    if (!group->busy() && group->core().deadline() > now) {
      schedule(*group, now);  // the group has heard from its peers meanwhile
      continue;
    }
    if (!group->busy() && group->core().rests(now)) {
      group->on_rest();
      group->due_ms = now + kRestMs;
      timers_.add(group->due_ms, timer.uid);
      continue;
    }
    group->tick(now);
    touch(*group);  // draining reschedules the group
  }
}

/// A node with a stalled disc must be treated like a dead node, but unlike a dead node it can hand
/// over its leaderships in time. Nodes often share storage, and if all of them are stalled a
/// transfer would only add an election.
void ReplicaNode::watch_disc() {
  const Millis stalled = committer_.stalled_ms();
  if (stalled >= options_.stall_transfer_ms && syncs_.longest_ms() < options_.stall_transfer_ms)
    logger_.warning(LogArea::storage,
                    "disc stalled ms={}: transferring leaderships to nodes with quicker discs",
                    stalled);
  syncs_.note(stalled, clock_.steady_ms());
  peers_.set_own_disc_ms(syncs_.longest_ms());
  if (syncs_.passed_another(options_.stall_transfer_ms))
    drain_leaderships([&](raft::NodeId node) { return 2 * peers_.disc_ms(node) <= stalled; });
  if (stalled < options_.stall_step_down_ms) return;
  for (auto& [uid, group] : groups_) {
    group->core().tick(clock_.steady_ms());
    group->core().step_down(options_.stall_transfer_ms);
    touch(*group);
  }
}

bool ReplicaNode::drain_leaderships(const std::function<bool(raft::NodeId)>& may_lead) {
  const bool stalls = committer_.stalled_ms() >= options_.stall_transfer_ms;
  bool begun = false;
  for (auto& [uid, group] : groups_) {
    raft::Core& core = group->core();
    if (core.role() != raft::Role::leader) continue;
    raft::NodeId heir{};
    std::tuple<bool, bool, raft::Index> best;  // up to date, fast disc, longest log
    for (raft::NodeId node : core.config().voters) {
      const raft::Progress* progress = core.progress(node);
      if (!progress || peers_.suspected(node) || (may_lead && !may_lead(node))) continue;
      const std::tuple fit(progress->match() >= core.commit_index(),
                           peers_.disc_ms(node) < options_.stall_transfer_ms, progress->match());
      if (fit < best) continue;
      best = fit;
      heir = node;
    }
    core.tick(clock_.steady_ms());
    if (core.transferee() != raft::kNoNode ||
        (heir != raft::kNoNode && core.transfer(heir, stalls)))
      begun = true;
    touch(*group);
  }
  return begun;
}

}  // namespace warren::replica
