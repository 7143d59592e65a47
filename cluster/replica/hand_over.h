#pragma once
// An order to give this node's leaderships to other nodes, and the choice of each heir. Pure.

#include <vector>

#include "cluster/raft/core.h"
#include "cluster/replica/liveness.h"
#include "cluster/replica/pacing/pacing.h"
#include "storage/api/store.h"

namespace warren::replica {

struct HandOver {
  std::vector<raft::NodeId> heirs;  ///< the nodes that may get leaderships
  Millis slow_disc_ms{0};           ///< an heir whose syncs take this long is the last choice
  bool disc_stalls{false};          ///< as raft::Core::transfer
  Millis until{kNever};             ///< groups that have not had their turn by then stay
  /// If a transfer fails, the leader resigns, provided that the others can elect one without it.
  bool insists{false};
  std::vector<raft::NodeId> demoted{};  ///< these heirs would pass a leadership on

  /// Whether a group with this membership has a voter among the heirs.
  bool applies_to(const raft::Config& config) const;
  /// Begins the transfer to the best heir, unless a transfer is under way.
  void begin(storage::GroupUid uid, raft::Core& leader, const PeerTable& peers) const;
};

}  // namespace warren::replica
