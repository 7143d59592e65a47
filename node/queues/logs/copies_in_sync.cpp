#include "node/queues/logs/copies_in_sync.h"

#include <algorithm>
#include <array>

#include "cluster/membership/duties.h"
#include "cluster/raft/quorum.h"

namespace warren::queue_logs {

namespace {

/// Calls `visit` once for every member but the leader.
template <class Visit>
void each_follower(const raft::Core& leader, const Visit& visit) {
  const raft::Config& config = leader.config();
  for (const auto* list : {&config.voters, &config.learners})
    for (const raft::NodeId node : *list)
      if (node != leader.self()) visit(node);
  for (const raft::NodeId node : config.outgoing)
    if (node != leader.self() && !raft::Config::contains(config.voters, node)) visit(node);
}

raft::Index match_of(const raft::Core& leader, raft::NodeId node) {
  const raft::Progress* progress = leader.progress(node);
  return progress == nullptr ? 0 : progress->match();
}

}  // namespace

std::size_t discs_of_majority(const raft::Config& config) {
  return raft::majority_of(std::max(config.voters.size(), config.outgoing.size()));
}

raft::Index index_on_discs(const raft::Core& leader, std::size_t discs) {
  std::array<raft::Index, raft::kMaxMembers> ends{leader.durable_index()};
  std::size_t members = 1;
  each_follower(leader, [&](raft::NodeId node) {
    if (members < ends.size()) ends[members++] = match_of(leader, node);
  });
  if (discs == 0 || discs > members) return 0;
  const auto nth = ends.begin() + static_cast<std::ptrdiff_t>(discs - 1);
  std::nth_element(ends.begin(), nth, ends.begin() + static_cast<std::ptrdiff_t>(members),
                   std::greater<>());
  return *nth;
}

CopiesInSync::Copy& CopiesInSync::copy_on(raft::NodeId node) {
  const auto found = std::ranges::find(others_, node, &Copy::node);
  return found != others_.end() ? *found : others_.emplace_back(Copy{node});
}

CopiesInSync::Standing CopiesInSync::standing_of(const Copy& copy, const raft::Core& leader,
                                                 bool connected) {
  // A new replica of a newly declared queue receives a nearly empty snapshot, which does not count
  // as lagging.
  constexpr raft::Index kShortLog = 64;
  const raft::Progress* progress = leader.progress(copy.node);
  if (!connected || progress == nullptr) return Standing::behind;
  if (progress->state() == raft::Progress::State::snapshot && leader.commit_index() > kShortLog)
    return Standing::behind;
  if (copy.standing == Standing::in_sync || progress->match() == 0) return copy.standing;
  return progress->match() >= copy.overdue && membership::caught_up(leader, copy.node)
             ? Standing::in_sync
             : Standing::behind;
}

std::size_t CopiesInSync::count(const raft::Core& leader, const NodeTest& connected) {
  std::erase_if(others_, [&](const Copy& copy) { return !leader.config().is_member(copy.node); });
  std::size_t copies = 1;
  each_follower(leader, [&](raft::NodeId node) {
    Copy& copy = copy_on(node);
    copy.standing = standing_of(copy, leader, connected(node));
    if (copy.standing != Standing::behind) ++copies;
  });
  return copies;
}

void CopiesInSync::give_up(const raft::Core& leader, raft::Index index, const NodeTest& overdue) {
  for (Copy& copy : others_)
    if (copy.standing != Standing::behind && match_of(leader, copy.node) < index &&
        overdue(copy.node))
      copy = {copy.node, Standing::behind, index};
}

}  // namespace warren::queue_logs
