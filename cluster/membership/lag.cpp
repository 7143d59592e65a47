#include "cluster/membership/lag.h"

#include <algorithm>
#include <utility>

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
    case Need::rebuilt: break;  // see awaited_rebuild()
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

std::optional<raft::NodeId> awaited_rebuild(const raft::Config& committed, const Nodes& planned,
                                            std::size_t wanted, const Look& look) {
  const auto runs = [&](raft::NodeId node) {
    const Reachability there = look(node);
    return there.is_expected() && !there.rests;
  };
  // The second of two running replicas may remain a learner.
  const bool needs_vote = wanted >= 3 && std::ranges::count_if(planned, runs) >= 3;
  const auto is_finished = [&](raft::NodeId node) {
    return look(node).caught_up &&
           (needs_vote ? committed.is_voter(node) : committed.is_member(node));
  };
  if (std::cmp_greater_equal(std::ranges::count_if(committed.members(), is_finished), wanted))
    return std::nullopt;
  // An incomplete replica is named first, because the vote of a complete one may depend on it.
  for (const raft::NodeId node : planned)
    if (runs(node) && !look(node).caught_up) return node;
  for (const raft::NodeId node : planned)
    if (runs(node) && !is_finished(node)) return node;
  return std::nullopt;
}

}  // namespace warren::membership
