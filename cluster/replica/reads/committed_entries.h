#pragma once
// Shows the committed entries of a node's groups to a reader that has another source for them. An
// entry that is missing is no damage here, because its group may have no more need of it.

#include <compare>
#include <variant>

#include "base/result.h"
#include "cluster/raft/types.h"
#include "storage/api/store.h"

namespace warren::replica {

class ReplicaNode;

/// Owner: the thread of the node, which must outlive this view.
class CommittedEntries {
 public:
  /// An entry that is only in the store.
  struct Row {
    storage::GroupUid log_uid{0};
    raft::Index index{0};
    raft::Index bare_to{0};  ///< as in GroupRecord

    auto operator<=>(const Row&) const = default;
    /// Waits for the disc, on any thread. The result is empty if the entry cannot be read.
    raft::Slice read(const storage::Store& store) const;
  };

  explicit CommittedEntries(const ReplicaNode& node) : node_(node) {}

  /// The body of an entry that is in memory, or else its row. Errors: not_found (no such group),
  /// unavailable (this node does not know that the entry is committed).
  Result<std::variant<raft::Slice, Row>> find(storage::GroupUid uid, raft::Index index) const;
  const storage::Store& store() const;

 private:
  const ReplicaNode& node_;
};

}  // namespace warren::replica
