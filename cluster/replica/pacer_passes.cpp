// The events that concern many groups at once. Groups that are not paced, and those that were in
// use a moment ago, hear of an event at once. A pass then takes it to all others.
#include <algorithm>
#include <utility>

#include "cluster/replica/pacer.h"

namespace warren::replica {

void Pacer::allow_elections() {
  if (!std::exchange(holds_elections_, false)) return;
  next_pass().is_urgent = true;
  links_.wake();
}

void Pacer::set_permitted(bool permitted) {
  if (!std::exchange(is_permitted_, permitted) && permitted) next_pass().is_urgent = true;
}

void Pacer::on_suspected(raft::NodeId peer) {
  const Millis now = links_.clock.steady_ms();
  for (const storage::GroupUid uid : unpaced_)
    if (Group& group = *find(uid); group.core().leader() == peer)
      forget_leader(group, succession_delay(group, links_.peers) + prng_.between(0, 19), now);
  note_changed_peers(now);
  continue_pass(now);
  if (has_work()) links_.wake();
}

void Pacer::on_restarted(raft::NodeId peer, bool again) {
  const Millis now = links_.clock.steady_ms();
  for (const storage::GroupUid uid : unpaced_) {
    Group& group = *find(uid);
    if (group.core().progress(peer) == nullptr) continue;
    group.core().tick(now);
    group.core().peer_restarted(peer);
    links_.touch(group);
  }
  Pass& pass = next_pass();
  pass.is_urgent = true;
  (again ? pass.restarted : pass.returned).insert(peer);
  if (again) visit_recent(peer, pass, now);
  continue_pass(now);
  if (has_work()) links_.wake();
}

void Pacer::hand_over(HandOver order) {
  const Millis now = links_.clock.steady_ms();
  hand_over_ = std::move(order);
  for (const storage::GroupUid uid : unpaced_) {
    Group& group = *find(uid);
    if (group.core().role() != raft::Role::leader) continue;
    group.core().tick(now);
    if (!hand_over_.disc_stalls) before_transfer(uid);
    hand_over_.begin(uid, group.core(), links_.peers);
    links_.touch(group);
  }
  next_pass().hands_over = true;
  visit_recent(links_.raft.self, Pass{.hands_over = true}, now);
  run();
  if (has_work()) links_.wake();
}

void Pacer::note_changed_peers(Millis now) {
  for (const raft::NodeId peer : links_.peers.take_changed()) {
    next_pass().is_urgent = true;
    if (links_.peers.is_present(peer)) {
      next_->returned.insert(peer);
      stranded_.clear();
      continue;
    }
    visit_recent(peer, Pass(), now);
    visit_recent(links_.raft.self, Pass(), now);  // These may have lost their majority.
  }
}

void Pacer::visit_recent(raft::NodeId leader, const Pass& pass, Millis now) {
  for (const storage::GroupUid uid : recent_.take(leader)) {
    Group* group = find(uid);
    if (group == nullptr || group->core().leader() != leader) continue;
    group->pacing.is_awaited = true;
    visit(*group, pass, now);
  }
}

/// Passes that nothing urgent has caused are some time apart, so that they take at most a tenth of
/// the processor.
void Pacer::continue_pass(Millis now) {
  constexpr std::size_t kGroupsPerMs = 128;
  const auto pause = static_cast<Millis>(links_.groups.size() / kGroupsPerMs);
  if (!pass_ && next_ && (next_->is_urgent || now - pass_ended_at_ >= pause))
    pass_ = std::exchange(next_, std::nullopt);
  if (!pass_) return;
  auto at = links_.groups.upper_bound(pass_->visited);
  for (std::size_t n = 0; n < slice_ && at != links_.groups.end(); ++n, ++at) {
    pass_->visited = at->first;
    if (at->second->pacing.is_paced) visit(*at->second, *pass_, now);
  }
  if (at != links_.groups.end()) return;
  pass_.reset();
  pass_ended_at_ = now;
}

void Pacer::visit(Group& group, const Pass& pass, Millis now) {
  raft::Core& core = group.core();
  if (stand_back_ms_ != 0) step_down(group, now);
  if (pass.is_urgent) group.pacing.failures = 0;
  if (pass.restarted.contains(core.leader()) && !pass.led_anew.contains(group.uid()))
    forget_leader(group, succession_delay(group, links_.peers), now);
  if (core.role() == raft::Role::leader) {
    for (const raft::NodeId peer : pass.restarted) core.peer_restarted(peer);
    // The entries that were on their way to a voter are probably lost, so the leader probes its
    // log.
    for (const raft::NodeId peer : pass.returned)
      if (const raft::Progress* progress = core.progress(peer);
          progress != nullptr && progress->inflight_count() != 0 && core.config().is_voter(peer))
        core.peer_restarted(peer);
    if (pass.hands_over && core.transferee() == raft::kNoNode &&
        hand_over_.applies_to(core.config()))
      group.pacing.hands_over = true;
  }
  review(group, now);
}

}  // namespace warren::replica
