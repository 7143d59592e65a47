#pragma once
// Which copy a group waits for, when an operator asks whether a node may go. Pure; the group's
// leader judges, since no other member knows how far the others are.

#include <cstdint>
#include <optional>
#include <vector>

#include "cluster/membership/votes.h"
#include "cluster/raft/config.h"

namespace warren::membership {

/// What is asked about a node. The numbers go from node to node.
enum class Need : std::uint8_t {
  majority = 1,    ///< where the node votes, a majority without it is up to date
  plus_one = 2,    ///< the same, and the node's own copy is up to date
  other_copy = 3,  ///< a queue with several copies has an up-to-date one on another node
  all_copies = 4,  ///< every copy on a node that runs is up to date
  own_copy = 5,    ///< the node's own copy is up to date
};

/// The member that has to come back or catch up before the need is met; nothing when it is met.
/// One that is connected goes before one that is not. `copies`: where the group is to have them;
/// its membership may not have all yet.
std::optional<raft::NodeId> awaited_copy(Need need, raft::NodeId node, const raft::Config& config,
                                         const std::vector<raft::NodeId>& copies, const Look& look);

}  // namespace warren::membership
