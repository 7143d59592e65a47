#pragma once
// Reads many applied entries of a group at once, if the store has that ability. Pure.

#include <functional>
#include <span>
#include <string_view>

#include "cluster/raft/types.h"
#include "storage/api/store.h"

namespace warren::replica {

class ReplicaNode;

class EntryReader {
 public:
  /// The body is valid only during the call.
  using Visit = std::function<void(raft::Index index, std::string_view body)>;

  /// Visits entries in the order of `indexes`. Any entry may be left out. The caller reads such an
  /// entry with ReplicaNode::entry, which also begins the repair of a damaged one.
  static void read(const ReplicaNode& node, storage::GroupUid uid,
                   std::span<const raft::Index> indexes, const Visit& visit);
};

}  // namespace warren::replica
