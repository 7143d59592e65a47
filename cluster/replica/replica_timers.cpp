// The timers of a ReplicaNode: the heartbeats between nodes and the orders to hand over.
// The Pacer runs the timers of the groups.
#include <algorithm>
#include <functional>
#include <utility>

#include "cluster/replica/health/health_monitor.h"
#include "cluster/replica/pacer.h"
#include "cluster/replica/replica_node.h"

namespace warren::replica {

namespace {

std::vector<HealthMonitor::PeerState> peer_states(const SharedGroups& shared,
                                                  const PeerTable& peers,
                                                  const LivenessOptions& options, Millis now) {
  // The failure detector may wait for seconds, in which a dead node would look like a slow one.
  const Millis patience = 5 * options.heartbeat_ms;
  std::vector<HealthMonitor::PeerState> all;
  all.reserve(shared.peers().size());
  for (const auto& [node, sums] : shared.peers())
    all.push_back({node, peers.incarnation(node),
                   peers.answers(node) && !peers.silent_for(node, patience, now)});
  return all;
}

void send_health_frame(Transport& transport, raft::NodeId to, std::string frame,
                       HealthMonitor::Route route) {
  using Route = HealthMonitor::Route;
  // A probe waits where a small append would wait, but passes the bulk of catch-ups.
  if (route == Route::queues)
    return transport.send_ordered(to, Rope(std::move(frame)), {FrameOrder::Kind::light, {}});
  (route == Route::metadata ? transport.for_metadata() : transport)
      .send_ahead(to, std::move(frame));
}

}  // namespace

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
  health_->tick();
  peers_.set_own_disc_ms(health_->longest_sync_ms());
  const bool disc_hangs = committer_.stalled_ms() >= options_.stall_step_down_ms;
  pacer_->stand_back(disc_hangs ? options_.stall_transfer_ms : 0);
  peers_.look_at_backlogs(now, [this](raft::NodeId peer) { return transport_.unsent_bytes(peer); });
  for (raft::NodeId peer : peers_.evaluate(now)) suspect(peer);
  refresh_digests();
  for (PeerTable::Due& due : peers_.due(now)) {
    Frame frame;
    frame.heartbeat = due.heartbeat;
    frame.heartbeat->disc_ms = static_cast<std::uint32_t>(peers_.own_disc_ms());
    send(due.peer, std::move(frame));
  }
  pacer_->tick();
}

std::unique_ptr<HealthMonitor> ReplicaNode::make_health_monitor() {
  const auto sync = [this](std::function<void()> done) {
    Turn turn;
    turn.batch.erase(storage::Keyspace::hard_state, "health");  // No such row exists.
    turn.durable.push_back(std::move(done));
    write(turn, storage::Durability::synced);
  };
  const auto peers = [this] {
    return peer_states(shared_, peers_, options_.liveness, clock_.steady_ms());
  };
  const HealthMonitor::Node node{options_.self, options_.raft.may_vote, options_.stall_transfer_ms,
                                 options_.stall_step_down_ms};
  return std::make_unique<HealthMonitor>(
      HealthMonitor::Links{node, options_.health, options_.cluster, clock_, logger_, committer_,
                           peers, [this](raft::NodeId peer) { return peers_.disc_ms(peer); },
                           std::bind_front(send_health_frame, std::ref(transport_)), sync,
                           std::bind_front(&ReplicaNode::hand_over, this)});
}

bool ReplicaNode::drain_leaderships(const std::function<bool(raft::NodeId)>& may_lead,
                                    bool insists) {
  return hand_over(may_lead, kNever, insists);
}

bool ReplicaNode::hand_over(const std::function<bool(raft::NodeId)>& may_lead, Millis until,
                            bool insists) {
  HandOver order{
      {}, options_.stall_transfer_ms, committer_.stalled_ms() >= options_.stall_transfer_ms, until};
  // This order replaces the previous one, which a demotion may have given.
  order.insists = insists || health_->is_demoted(options_.self);
  for (const auto& [node, sums] : shared_.peers()) {
    if (!peers_.suspected(node) && (!may_lead || may_lead(node))) order.heirs.push_back(node);
    if (health_->is_demoted(node)) order.demoted.push_back(node);
  }
  const bool leads_some = std::ranges::any_of(shared_.memberships(), [&](const auto& membership) {
    return membership.second.led != 0 && order.applies_to(membership.first);
  });
  if (leads_some) pacer_->hand_over(std::move(order));
  return leads_some;
}

}  // namespace warren::replica
