#pragma once
// Compares the state of this node's copies with that of the other copies of their queues, at the
// same log index. Each node judges only its own copies. Pure: the owner carries the digests between
// the nodes. Owner: the broker's thread, outside the replica's turn.

#include <cstddef>
#include <cstdint>
#include <vector>

#include "cluster/replica/replica_node.h"
#include "node/queues/logs/copy_machine.h"
#include "node/queues/logs/state_digest.h"

namespace warren::queue_logs {

/// Returns the digests that a replica offers for comparison: of its current state and of some
/// earlier indexes. Busy replicas are never at the same index, but they have one of the earlier
/// indexes in common.
std::vector<StateDigest> digests_of(const raft::Core& core, CopyMachine& machine);

enum class CopyVerdict : std::uint8_t {
  unknown,    ///< No other copy has offered a digest at the same index.
  agrees,     ///< It equals the majority, or all that could be compared.
  undecided,  ///< It differs from another copy, and neither side is a majority.
  outvoted,   ///< A majority of the queue's copies agree with each other, and not with this one.
};

/// `others` has one element for each other copy that answered; the queue has `copies` in all.
CopyVerdict judge_copy(const std::vector<StateDigest>& own,
                       const std::vector<std::vector<StateDigest>>& others, std::size_t copies);

}  // namespace warren::queue_logs
