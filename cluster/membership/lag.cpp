#include "cluster/membership/lag.h"

#include <algorithm>

#include "cluster/raft/quorum.h"

namespace warren::membership {

namespace {

using Nodes = std::vector<raft::NodeId>;

/// Returns a node to wait for, or nothing if `enough` of the nodes are up to date.
std::optional<raft::NodeId> awaited_among(const Nodes& nodes, std::size_t enough,
                                          const Look& look) {
  std::optional<raft::NodeId> awaited;
  std::size_t ready = 0;
  for (const raft::NodeId node : nodes) {
    const Reachability there = look(node);
    if (there.connected && there.caught_up)
      ++ready;
    else if (!awaited || there.is_expected())
      awaited = node;
  }
  return ready >= enough ? std::nullopt : awaited;
}

Nodes all_but(Nodes nodes, raft::NodeId node) {
  std::erase(nodes, node);
  return nodes;
}

}  // namespace

std::optional<raft::NodeId> awaited_copy(Need need, raft::NodeId node, const raft::Config& config,
                                         const Nodes& copies, const Look& look) {
  switch (need) {
    case Need::own_copy:
    case Need::plus_one:
      if (config.is_member(node) && !look(node).caught_up) return node;
      if (need == Need::own_copy) break;
      [[fallthrough]];
    case Need::majority:
      if (!config.is_voter(node)) return std::nullopt;
      if (config.voters.size() == 1) {  // one replica can take over the vote; two get their own
        const auto heir = awaited_among(all_but(copies, node), copies.size() > 2 ? 2 : 1, look);
        return heir && look(*heir).is_expected() ? heir : std::nullopt;
      }
      return awaited_among(all_but(config.voters, node), raft::majority_of(config.voters.size()),
                           look);
    case Need::other_copy: return awaited_among(all_but(copies, node), 1, look);
    case Need::all_copies:
      for (const raft::NodeId copy : copies)
        if (const Reachability there = look(copy); there.is_expected() && !there.caught_up)
          return copy;
      break;
  }
  return std::nullopt;
}

bool awaits_vote(raft::NodeId node, const raft::Config& config, bool changing,
                 const Nodes& planned) {
  if (planned.size() < 3 || std::ranges::find(planned, node) == planned.end()) return false;
  return changing || config.joint() || !config.is_voter(node);
}

}  // namespace warren::membership
