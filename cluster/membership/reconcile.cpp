#include "cluster/membership/reconcile.h"

#include "cluster/raft/mutant.h"
#include "cluster/raft/quorum.h"

#include <vector>

namespace warren::membership {

namespace {

std::vector<raft::NodeId> without(const std::vector<raft::NodeId>& list, raft::NodeId node) {
  std::vector<raft::NodeId> out;
  for (const auto id : list)
    if (id != node) out.push_back(id);
  return out;
}

std::vector<raft::NodeId> with(std::vector<raft::NodeId> list, raft::NodeId node) {
  list.push_back(node);
  return list;
}

/// The membership without a voter that left. If those who stay would need the vote of one that is about to stop, that one
/// hands it over first.
std::optional<raft::Config> let_go(const raft::Config& current, raft::NodeId leaving, raft::NodeId self, const Look& look) {
  std::size_t staying = 0;
  raft::NodeId resting = raft::kNoNode;
  for (const auto voter : current.voters) {
    const Reachability now = look(voter);
    if (voter == leaving || (voter != self && !now.connected)) continue;
    if (!now.rests)
      ++staying;
    else if (voter != self)
      resting = voter;
  }
  const bool needed = staying != 0 && !raft::is_majority(staying, current.voters.size() - 1);
  const raft::NodeId goes = needed && resting != raft::kNoNode ? resting : leaving;
  if (would_stop(current.voters, goes, self, look)) return std::nullopt;
  return raft::make_config(without(current.voters, goes), goes == leaving ? current.learners : with(current.learners, goes));
}

}  // namespace

std::optional<raft::Config> next_step(const std::map<std::uint64_t, metadata::MemberDef>& members,
                                      const raft::Config& current, raft::NodeId self,
                                      const Look& look) {
  if (current.joint() || members.empty()) return std::nullopt;
  const auto member = [&](raft::NodeId node) -> const metadata::MemberDef* {
    const auto at = members.find(node.value);
    return at == members.end() ? nullptr : &at->second;
  };
  for (const auto node : current.learners)
    if (member(node) == nullptr)
      return raft::make_config(current.voters, without(current.learners, node));
  // Who left votes no more; the leader itself only when nobody else is to be changed, and never the
  // last voter. Without a majority of those who stay the change could not be committed, nor any other.
  for (const auto node : current.voters)
    if (node != self && member(node) == nullptr)
      if (auto step = let_go(current, node, self, look)) return step;
  if (auto step = hand_over_step(current, self, look)) return step;
  for (const auto node : current.learners) {
    const Reachability now = look(node);
    if (now.connected && (member(node)->ram ? WARREN_MUTANT(47) : now.caught_up && !now.rests))
      return raft::make_config(with(current.voters, node), without(current.learners, node));
  }
  for (const auto& [id, def] : members) {
    const raft::NodeId node{id};
    if (!current.is_member(node) && look(node).connected)
      return raft::make_config(current.voters, with(current.learners, node));
  }
  if (member(self) == nullptr && current.voters.size() > 1) return let_go(current, self, self, look);
  return std::nullopt;
}

}  // namespace warren::membership
