#pragma once
// Finds the replica that a Raft group must wait for before a node may be stopped or removed. The
// group's leader decides, because only the leader knows the progress of all members. Pure.

#include <cstdint>
#include <optional>
#include <vector>

#include "cluster/membership/votes.h"
#include "cluster/raft/config.h"

namespace warren::membership {

/// The condition that is checked for a node. The numeric values are sent between nodes.
enum class Need : std::uint8_t {
  majority = 1,    ///< if the node is a voter, a majority without it is up to date
  plus_one = 2,    ///< as `majority`, and the node's own replica is up to date and votes
  other_copy = 3,  ///< a replicated queue has an up-to-date replica on another node
  all_copies = 4,  ///< every replica on a running node is up to date
  own_copy = 5,    ///< the node's own replica is up to date
  rebuilt = 6,     ///< no group waits for a missing replica that a running node is to receive
};

/// Returns a member that must reconnect or catch up before `need` is met, or nothing if it is met.
/// Connected members are preferred. `copies` lists the nodes that should hold replicas; the Raft
/// membership may not include all of them yet.
std::optional<raft::NodeId> awaited_copy(Need need, raft::NodeId node, const raft::Config& config,
                                         const std::vector<raft::NodeId>& copies, const Look& look);

/// Whether `node` is one of three or more `planned` voters and does not have a committed vote yet.
/// Until it has, the group may not survive the loss of another node. `changing` means that the
/// newest membership is not known to be committed.
bool awaits_vote(raft::NodeId node, const raft::Config& config, bool changing,
                 const std::vector<raft::NodeId>& planned);

/// Returns a running node among `planned` whose replica is incomplete or lacks its vote, unless the
/// group has `wanted` finished replicas anyway, as during a move. `committed` is the committed
/// membership. In `look`, a node has caught up if it has the group's older entries.
std::optional<raft::NodeId> awaited_rebuild(const raft::Config& committed,
                                            const std::vector<raft::NodeId>& planned,
                                            std::size_t wanted, const Look& look);

}  // namespace warren::membership
