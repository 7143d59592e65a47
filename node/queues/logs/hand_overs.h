#pragma once
// Planned changes of a queue's leader, and the work that must precede them. Pure. Owner:
// QueueGroups.

#include <functional>
#include <map>
#include <memory>

#include "cluster/replica/replica_node.h"
#include "node/queues/queue/served_queue.h"

namespace warren::queue_logs {

class GroupMembers;

/// The next leader would send the dead letters again that are under way. Each call of
/// ReplicaNode::transfer therefore waits here until they are answered.
class HandOvers {
 public:
  struct Links {
    replica::ReplicaNode& replica;
    GroupMembers& members;
    /// Null unless this node serves the queue.
    std::function<std::shared_ptr<broker::ServedQueue>(metadata::QueueUid)> queue;
    /// Proposes the queue's pending records.
    std::function<void(metadata::QueueUid)> propose;
  };
  /// Installs the hooks of the replica node, which must not transfer after this is destroyed.
  explicit HandOvers(Links links);
  HandOvers(const HandOvers&) = delete;
  HandOvers& operator=(const HandOvers&) = delete;

  /// Errors: those of ReplicaNode::transfer; unavailable: only the leader has some messages.
  Result<void> begin(metadata::QueueUid uid, raft::NodeId to);
  /// Returns true while the leader should stay. The queue sends no further dead letters meanwhile.
  bool awaits_dead_letters(metadata::QueueUid uid) const;
  /// Whether the queue logs its backlog although other copies vote. They got their votes before the
  /// feature flag logged_backlogs was enabled.
  bool logs_backlog_for_voters(metadata::QueueUid uid) const;
  /// Repeats the waiting transfers. Call before each turn of the replica node.
  void go_on();

 private:
  struct Transfer {
    raft::NodeId heir;
    raft::Term term{0};
  };
  bool defer(metadata::QueueUid uid, raft::NodeId to);

  const Links links_;
  std::map<metadata::QueueUid, Transfer> waiting_;
};

}  // namespace warren::queue_logs
