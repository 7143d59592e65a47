#include "cluster/membership/majority.h"

#include <algorithm>

#include "cluster/raft/quorum.h"

namespace warren::membership {

Survival survival(const raft::Config& group, const Standings& standings, Ability ability,
                  const std::vector<raft::NodeId>& without) {
  const auto count = [&](const std::vector<raft::NodeId>& voters) {
    Survival half{voters.size(), 0, raft::majority_of(voters.size())};
    std::size_t failed = 0, witnesses = 0;
    for (const raft::NodeId voter : voters) {
      const Standing standing = standings.of(voter);
      if (std::ranges::count(without, voter) != 0 || !standing.can(ability)) continue;
      ++half.able;
      if (standing.has(Reason::failed_copy))
        ++failed;
      else if (standing.has(Reason::witness))
        ++witnesses;
    }
    const std::size_t sound = half.able - failed - witnesses;
    if (failed != 0) half.able = std::min(half.able, half.needed - 1 + sound);
    return half;
  };
  const Survival incoming = count(group.voters);
  if (!group.joint()) return incoming;
  const Survival outgoing = count(group.outgoing);
  return outgoing.able + incoming.needed < incoming.able + outgoing.needed ? outgoing : incoming;
}

raft::Config all_voting(const std::vector<std::uint64_t>& replicas) {
  return raft::make_config(std::vector<raft::NodeId>(replicas.begin(), replicas.end()));
}

RemainingMembers rest_of_group(const raft::Config& config,
                               const std::function<bool(raft::NodeId)>& is_member) {
  RemainingMembers rest;
  for (const raft::NodeId node : config.members()) {
    (is_member(node) ? rest.here : rest.gone).push_back(node);
    rest.voters += config.is_voter(node) ? 1 : 0;
  }
  rest.lost = rest.voters > 0 && !raft::has_quorum(config, is_member);
  return rest;
}

bool is_outvoted(const raft::Config& config, const std::function<bool(raft::NodeId)>& hears) {
  return raft::has_quorum(config, [&](raft::NodeId node) { return !hears(node); });
}

}  // namespace warren::membership
