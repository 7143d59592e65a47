#pragma once
// Finds bodies in the Raft logs of this node. Owner: the owner of the ReplicaNode.

#include <deque>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "cluster/replica/reads/committed_entries.h"
#include "node/queues/references/local_copies.h"
#include "storage/api/reader.h"

namespace warren::references {

/// Bounds: one job reads at a time.
class ReplicaCopies final : public LocalCopies {
 public:
  /// Requires: the node outlives this object.
  explicit ReplicaCopies(const replica::ReplicaNode& node) : node_(node), entries_(node) {}

  bool was_sent(raft::NodeId peer, const LogPlace& place) const override;
  Found find(const LogPlace& place, std::size_t size) override;
  void load(std::function<void()> wake) override;
  void trim(std::size_t bytes) override;
  std::size_t bytes() const override { return bytes_; }

 private:
  using Row = replica::CommittedEntries::Row;
  using Loaded = std::vector<std::pair<Row, raft::Slice>>;  ///< empty if it cannot be read

  void remember(Loaded loaded);

  const replica::ReplicaNode& node_;
  const replica::CommittedEntries entries_;
  std::vector<Row> missed_;
  storage::PendingRead<Loaded> job_;
  std::map<Row, raft::Slice> loaded_;
  std::deque<Row> load_order_;
  std::size_t bytes_{0};
};

}  // namespace warren::references
