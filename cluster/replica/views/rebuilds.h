#pragma once
// Reports how far a node has filled new copies, and changes how it fills them while it runs.

#include <cstdint>

#include "cluster/replica/replica_node.h"

namespace warren::replica {

/// Owner: the thread of the node, which must outlive this view.
class Rebuilds {
 public:
  explicit Rebuilds(ReplicaNode& node) : node_(node) {}

  void set_rate(std::uint64_t bytes_per_second) {
    node_.context_.options.rebuild_bytes_per_s = bytes_per_second;
  }

  /// The bytes of the group's snapshot that the member has stored; 0 if none is being sent.
  std::uint64_t stored_bytes(storage::GroupUid uid, raft::NodeId member) const {
    if (const Group* group = node_.find(uid))
      for (const auto& [to, transfer] : group->transfers_)
        if (to == member) return transfer.stored_bytes;
    return 0;
  }

 private:
  ReplicaNode& node_;
};

}  // namespace warren::replica
