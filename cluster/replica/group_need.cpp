#include "cluster/replica/group_need.h"

#include <algorithm>

#include "base/prng.h"

namespace warren::replica {

namespace {

/// Visits the other members with their progress. A member of a joint membership may come twice.
template <class Visit>
void each_progress(const raft::Core& leader, const Visit& visit) {
  const raft::Config& config = leader.config();
  for (const auto* list : {&config.voters, &config.outgoing, &config.learners})
    for (const raft::NodeId node : *list)
      if (const raft::Progress* progress = leader.progress(node)) visit(node, *progress);
}

bool is_recent(Millis at, const raft::Options& options, Millis now) {
  return at != 0 && now - at < 2 * options.heartbeat_ms;
}

bool is_behind(const raft::Core& leader, const raft::Progress& progress) {
  return progress.match() < leader.log().last_index() || progress.commit() < leader.commit_index();
}

/// The work that one present member causes. `vouched`: the nodes' heartbeats prove that it follows.
Work work_for(const raft::Core& leader, const raft::Progress& progress, bool vouched) {
  constexpr raft::Index kFewEntries = 64;
  const bool replicates = progress.state() == raft::Progress::State::replicate;
  if (!is_behind(leader, progress) && (replicates || vouched))
    return vouched ? Work::none : Work::audit;
  const raft::Index held = progress.match() != 0 ? progress.match() : progress.next() - 1;
  if (leader.log().last_index() > held + kFewEntries) return Work::refill;
  return replicates ? Work::upkeep : Work::catch_up;
}

Need need_of_leader(const Group& group, const PeerTable& peers, const raft::Options& options,
                    Millis now) {
  const raft::Core& core = group.core();
  const bool awaited = group.pacing.is_awaited;
  if (group.pacing.hands_over) return {awaited ? Work::awaited : Work::hand_over, now};
  if (core.deadline() == kNever) return {};
  Work work = Work::none;
  each_progress(core, [&](raft::NodeId node, const raft::Progress& progress) {
    if (!peers.is_present(node)) return;
    const Work more = work_for(core, progress, is_recent(peers.confirmed_ms(node), options, now));
    if (work >= Work::audit ? more < work : more > work && more < Work::audit) work = more;
  });
  const bool blocked = core.commit_index() < core.log().last_index() ||
                       core.transferee() != raft::kNoNode || !has_present_majority(core, peers);
  if (blocked || (group.busy() && work >= Work::audit)) work = Work::upkeep;
  if (work == Work::none) return {};
  if (awaited && (blocked || !core.vouched_for(now))) work = Work::awaited;
  return {work, group.busy() ? now : core.deadline()};
}

bool may_campaign(const raft::Core& core, const PeerTable& peers) {
  return (core.config().is_voter(core.self()) || core.config_pending()) &&
         has_present_majority(core, peers);
}

Work kind_of_campaign(const Group& group, const PeerTable& peers) {
  if (group.pacing.is_awaited) return Work::awaited;
  const bool is_first = group.pacing.nominations != 0 || succession_delay(group, peers) == 0;
  return is_first ? Work::election : Work::stand_in;
}

Need need_of_follower(const Group& group, const PeerTable& peers, const raft::Options& options,
                      Millis now) {
  // The other voters notice a broken stream at almost the same moment, and refuse until they have.
  constexpr Millis kOthersNoticeMs = 10;
  const raft::Core& core = group.core();
  const raft::NodeId leader = core.leader();
  if (!peers.suspected(leader)) {
    const Millis vouched = peers.heard_ms(leader);
    if (is_recent(vouched, options, now)) return {};
    const Millis silent_from = std::max(core.deadline(), vouched + peers.patience_ms(leader));
    if (now < silent_from) return {Work::none, silent_from};
    if (peers.is_present(leader))
      return {group.pacing.is_awaited ? Work::awaited : Work::audit, now};
  }
  if (!may_campaign(core, peers)) return {.forgets_leader = true};
  return {kind_of_campaign(group, peers),
          peers.absent_since(leader) + kOthersNoticeMs + succession_delay(group, peers)};
}

}  // namespace

Need need_of(const Group& group, const PeerTable& peers, const raft::Options& options, Millis now) {
  const raft::Core& core = group.core();
  if (core.role() == raft::Role::stopped) return {};
  if (core.role() == raft::Role::leader) return need_of_leader(group, peers, options, now);
  if (group.busy()) return {Work::upkeep, now};
  if (core.leader() != raft::kNoNode) return need_of_follower(group, peers, options, now);
  if (group.pacing.nominations != 0) return {kind_of_campaign(group, peers), now};
  if (!may_campaign(core, peers)) return {};
  return {kind_of_campaign(group, peers), core.deadline()};
}

bool succeeds_before(storage::GroupUid uid, raft::NodeId one, raft::NodeId other) {
  const auto rank_of = [uid](raft::NodeId node) {
    return Prng(uid * 0x9E3779B97F4A7C15ULL ^ node.value).next();
  };
  return rank_of(one) < rank_of(other);
}

Millis succession_delay(const Group& group, const PeerTable& peers) {
  constexpr Millis kForEachVoter = 40;
  const raft::NodeId self = group.core().self();
  return kForEachVoter * std::ranges::count_if(group.core().config().voters, [&](auto node) {
           return succeeds_before(group.uid(), node, self) && peers.is_present(node);
         });
}

bool has_present_majority(const raft::Core& core, const PeerTable& peers) {
  return raft::has_quorum(core.config(), [&](raft::NodeId node) {
    return node == core.self() || peers.is_present(node);
  });
}

bool members_have_answered(const raft::Core& leader, const PeerTable& peers,
                           const raft::Options& options, Millis since, raft::Index index) {
  bool all = true;
  each_progress(leader, [&](raft::NodeId node, const raft::Progress& progress) {
    if (progress.confirmed_ms() >= since && progress.match() >= index) return;
    const bool was_asked =
        is_behind(leader, progress) || !is_recent(peers.confirmed_ms(node), options, since);
    if (was_asked && peers.is_present(node)) all = false;
  });
  return all;
}

raft::Index sum_of_matches(const raft::Core& leader) {
  raft::Index sum = 0;
  each_progress(leader, [&](raft::NodeId, const raft::Progress& one) { sum += one.match(); });
  return sum;
}

}  // namespace warren::replica
