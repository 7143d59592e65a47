// The timers of a ReplicaNode: the heartbeats between nodes and the detection of a stalled disc.
// The Pacer runs the timers of the groups.
#include <algorithm>
#include <utility>

#include "cluster/replica/pacer.h"
#include "cluster/replica/replica_node.h"

namespace warren::replica {

void ReplicaNode::suspect(raft::NodeId peer) {
  logger_.info(LogArea::raft, "peer suspected node={} peer={}", options_.self.value, peer.value);
  pacer_->on_suspected(peer);
}

void ReplicaNode::nominate(storage::GroupUid uid) {
  Group* group = find(uid);
  if (group == nullptr) return;
  if (group->core().role() == raft::Role::leader) {
    advance(*group, clock_.steady_ms());
    group->core().stand();
    touch(*group);
  }
  // The other founders may learn of a new group slightly later than they hear from its candidate.
  if (group->core().leader() == raft::kNoNode) pacer_->nominate(*group);
}

void ReplicaNode::tick() {
  if (failed_) return;
  Millis now = clock_.steady_ms();
  watch_disc();
  peers_.look_at_backlogs(now, [this](raft::NodeId peer) { return transport_.unsent_bytes(peer); });
  for (raft::NodeId peer : peers_.evaluate(now)) suspect(peer);
  refresh_digests();
  for (PeerTable::Due& due : peers_.due(now)) {
    Frame frame;
    frame.heartbeat = due.heartbeat;
    if (syncs_.longest_ms() != 0 && !transport_.may_be_first_release(due.peer))
      frame.heartbeat->disc_ms = static_cast<std::uint32_t>(syncs_.longest_ms());
    send(due.peer, std::move(frame));
  }
  pacer_->tick();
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
  // The order is renewed while the stall lasts, so a short stall moves only some of many groups.
  if (syncs_.passed_another(options_.stall_transfer_ms))
    hand_over([&](raft::NodeId node) { return 2 * peers_.disc_ms(node) <= stalled; },
              clock_.steady_ms() + 2 * options_.stall_transfer_ms);
  pacer_->stand_back(stalled < options_.stall_step_down_ms ? 0 : options_.stall_transfer_ms);
}

bool ReplicaNode::drain_leaderships(const std::function<bool(raft::NodeId)>& may_lead) {
  return hand_over(may_lead, kNever);
}

bool ReplicaNode::hand_over(const std::function<bool(raft::NodeId)>& may_lead, Millis until) {
  HandOver order{
      {}, options_.stall_transfer_ms, committer_.stalled_ms() >= options_.stall_transfer_ms, until};
  for (const auto& [node, sums] : shared_.peers())
    if (!peers_.suspected(node) && (!may_lead || may_lead(node))) order.heirs.push_back(node);
  const bool leads_some = std::ranges::any_of(shared_.memberships(), [&](const auto& membership) {
    return membership.second.led != 0 && order.applies_to(membership.first);
  });
  if (leads_some) pacer_->hand_over(std::move(order));
  return leads_some;
}

}  // namespace warren::replica
