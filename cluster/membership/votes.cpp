#include "cluster/membership/votes.h"

#include <algorithm>
#include <utility>

#include "cluster/raft/quorum.h"

namespace warren::membership {

raft::Config without_vote(const raft::Config& current, raft::NodeId node) {
  std::vector<raft::NodeId> voters = current.voters;
  std::vector<raft::NodeId> learners = current.learners;
  std::erase(voters, node);
  learners.push_back(node);
  return raft::make_config(std::move(voters), std::move(learners));
}

Look look_at(const Standings& standings, GroupKind kind,
             std::function<bool(raft::NodeId)> is_caught_up) {
  return [&standings, kind, is_caught_up = std::move(is_caught_up)](raft::NodeId node) {
    const Standing standing = standings.of(node);
    const bool is_queue = kind == GroupKind::queue;
    const bool votes = standing.can(is_queue ? Ability::vote_on_queues : Ability::vote_on_metadata);
    // A starting node has a link before it sends heartbeats, and needs the metadata to go on.
    const bool is_there = !standing.has(Reason::unlinked) && !standing.has(Reason::hung_disc) &&
                          (!is_queue || standing.can(Ability::run));
    return Reachability{votes, votes && is_caught_up && is_caught_up(node),
                        !standing.can(Ability::keep_vote), !votes && is_there};
  };
}

bool goes_on_without(const raft::Config& current, raft::NodeId leaving, const Look& look) {
  if (!current.is_voter(leaving)) return true;
  if (current.joint()) return false;
  const auto staying = std::ranges::count_if(current.voters, [&](raft::NodeId voter) {
    return voter != leaving && look(voter).connected;
  });
  return raft::is_majority(staying, current.voters.size() - 1);
}

bool would_stop(const std::vector<raft::NodeId>& voters, raft::NodeId leaving, raft::NodeId self,
                const Look& look) {
  if (std::find(voters.begin(), voters.end(), leaving) == voters.end()) return false;
  std::size_t there = 0, staying = 0;
  for (const raft::NodeId voter : voters) {
    if (voter != self && !look(voter).connected) continue;
    ++there;
    staying += voter == leaving ? 0 : 1;
  }
  return raft::is_majority(there, voters.size()) && !raft::is_majority(staying, voters.size() - 1);
}

std::optional<raft::Config> hand_over_step(const raft::Config& current, raft::NodeId self,
                                           const Look& look) {
  std::vector<raft::NodeId> resting, away;
  std::size_t staying = 0;
  for (const raft::NodeId voter : current.voters) {
    const Reachability now = look(voter);
    if (voter != self && !now.connected)
      away.push_back(voter);
    else if (now.rests)
      resting.push_back(voter);
    else
      ++staying;
  }
  if (current.joint() || resting.empty() || staying == 0) return std::nullopt;
  const std::size_t voters = current.voters.size();
  if (voters % 2 == 1 && raft::is_majority(staying, voters)) return std::nullopt;
  // The leader gives up its vote last, because it must first change the votes of the others.
  const raft::NodeId goes = resting.front() == self ? resting.back() : resting.front();
  if (raft::is_majority(staying, voters - 1)) return without_vote(current, goes);
  if (!raft::is_majority(staying + resting.size(), voters)) return std::nullopt;
  // All votes are handed over in one joint configuration. A stopping node may not wait for a second
  // step, and after a first step the remaining voters would still depend on it.
  std::erase(resting, self);
  away.insert(away.end(), resting.begin(), resting.end());
  raft::Config next = current;
  for (const raft::NodeId node : away)
    if (!raft::is_majority(staying, next.voters.size())) next = without_vote(next, node);
  return next;
}

bool has_to_give(const raft::Config& current, bool changing, raft::NodeId self, const Look& look) {
  if (current.joint())  // the change will complete while its voters are connected
    return std::ranges::any_of(
        current.voters, [&](raft::NodeId node) { return node != self && look(node).connected; });
  if (hand_over_step(current, self, look) && current.is_voter(self)) return true;
  // A node that has just returned gets its vote back first. If the only voter left, no node could
  // continue.
  if (current.voters == std::vector{self})
    return std::any_of(current.learners.begin(), current.learners.end(), [&](raft::NodeId node) {
      const Reachability now = look(node);
      return now.is_expected() && !now.rests;
    });
  return !current.is_voter(self) && changing &&
         look(current.voters.empty() ? self : current.voters.front()).connected;
}

}  // namespace warren::membership
