#pragma once
// Says which nodes count towards the majorities of the metadata and of the queues. The answer is
// kept in the options that the Raft cores share, so one change reaches all groups at once. Pure.
// Owner: RollbackGuard.

#include <functional>
#include <memory>

#include "cluster/raft/core.h"

namespace warren::replica {

/// The groups in which a node may lead, vote and help to commit.
struct VotePermit {
  bool metadata{true};
  bool queues{true};
};

class VotePermits {
 public:
  /// Requires: `metadata` and `queues` have the same `self` and `may_vote`.
  VotePermits(std::shared_ptr<raft::Options> metadata, std::shared_ptr<raft::Options> queues);

  /// A node has a full permit until it is given another one.
  VotePermit of(raft::NodeId node) const;
  VotePermit own() const { return of(queues_->self); }
  /// `node` may be this node. A node that forgets its store with every start never votes.
  void set(raft::NodeId node, VotePermit permit);
  void forget_if(const std::function<bool(raft::NodeId)>& is_gone);

 private:
  const std::shared_ptr<raft::Options> metadata_, queues_;
  const bool may_ever_vote_;
};

}  // namespace warren::replica
