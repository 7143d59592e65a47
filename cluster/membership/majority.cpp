#include "cluster/membership/majority.h"

#include "cluster/raft/quorum.h"

namespace warren::membership {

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
