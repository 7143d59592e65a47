#pragma once
// Reports the memory of all groups of a node, and changes its bounds while the node runs.

#include <cstddef>
#include <cstdint>

#include "cluster/replica/replica_node.h"

namespace warren::replica {

/// Owner: the thread of the node, which must outlive this view.
class ReplicaMemory {
 public:
  explicit ReplicaMemory(ReplicaNode& node) : node_(node) {}

  /// The bytes in the log caches, which hold all entries that are under way.
  std::uint64_t entry_bytes() const { return node_.context_.cached_bytes; }
  /// The bytes of the snapshot chunks that are being sent.
  std::uint64_t snapshot_bytes() const { return node_.context_.transfer_bytes; }
  std::size_t groups() const { return node_.groups_.size(); }

  /// Takes the bounds of memory from `options`, for the work that begins from now on.
  void resize(const ReplicaOptions& options) {
    node_.options_.max_unsent_bytes = options.max_unsent_bytes;
    GroupOptions& group = node_.context_.options;
    group.all_caches_bytes = options.group.all_caches_bytes;
    group.unsynced_bytes = options.group.unsynced_bytes;
    group.pinned_bytes = options.group.pinned_bytes;
    group.transfer_bytes = options.group.transfer_bytes;
  }

 private:
  ReplicaNode& node_;
};

}  // namespace warren::replica
