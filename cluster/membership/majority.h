#pragma once
// Checks whether a Raft group can still reach a majority. Pure.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

#include "cluster/membership/standing.h"
#include "cluster/raft/config.h"

namespace warren::membership {

/// The voters of a group that have some ability, compared with the majority that it needs. For a
/// joint membership, the numbers describe the weaker half.
struct Survival {
  std::size_t voters{0}, able{0}, needed{1};

  bool survives() const { return able >= needed; }
  /// The number of further voters that may fail.
  std::size_t spare() const { return survives() ? able - needed : 0; }
};

/// Says whether a group keeps a majority if the members in `without` fail. A voter counts if it has
/// `ability`. Verdicts for an operator use Ability::secure_metadata or Ability::secure_queues.
/// Failed copies count only beside a sound one, because a majority of them serves no client.
Survival survival(const raft::Config& group, const Standings& standings, Ability ability,
                  const std::vector<raft::NodeId>& without = {});

/// The membership in which all these replicas vote, for a queue whose group is not at hand.
raft::Config all_voting(const std::vector<std::uint64_t>& replicas);

/// A group's members, split into those that are still cluster nodes and those that are not. A
/// removed node never returns under its old id.
struct RemainingMembers {
  std::vector<raft::NodeId> here, gone;
  std::size_t voters{0};  ///< 0 if this member has never learned the membership
  /// Too few voters remain in the cluster for the group ever to elect a leader again.
  bool lost{false};
};
RemainingMembers rest_of_group(const raft::Config& config,
                               const std::function<bool(raft::NodeId)>& is_member);

/// Whether the voters that a member cannot reach form a majority, so that the group may continue
/// without that member. This is never true for one of two voters, or for two of four.
bool is_outvoted(const raft::Config& config, const std::function<bool(raft::NodeId)>& hears);

}  // namespace warren::membership
