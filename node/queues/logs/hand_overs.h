#pragma once
// Planned changes of a queue's leader, and the work that must precede them. Pure. Owner:
// QueueGroups.

#include <deque>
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
    /// Proposes the queue's pending records, and returns whether none is left.
    std::function<bool(metadata::QueueUid)> propose;
    /// Ends the served queue, and lets this node stand for the next term.
    std::function<void(metadata::QueueUid)> renew_term;
  };
  /// Installs the hooks of the replica node, which must not transfer after this is destroyed.
  explicit HandOvers(Links links);
  HandOvers(const HandOvers&) = delete;
  HandOvers& operator=(const HandOvers&) = delete;

  /// Errors: those of ReplicaNode::transfer; unavailable: only the leader has some messages.
  Result<void> begin(metadata::QueueUid uid, raft::NodeId to);
  /// Returns true while the leader should stay. The queue sends no further dead letters meanwhile.
  bool awaits_dead_letters(metadata::QueueUid uid) const;
  /// Whether the queue logs its backlog although other copies vote. They got their votes while
  /// the backlog was immovable.
  bool logs_backlog_for_voters(metadata::QueueUid uid) const;
  /// Begins a new term soon if the queue has been altered in a way that needs one.
  void look_at(metadata::QueueUid uid);
  /// Repeats the waiting transfers. Call before each turn of the replica node.
  void go_on();

 private:
  struct Transfer {
    raft::NodeId heir;
    raft::Term term{0};
  };
  bool defer(metadata::QueueUid uid, raft::NodeId to);
  void renew_terms();

  const Links links_;
  std::map<metadata::QueueUid, Transfer> waiting_;
  std::deque<metadata::QueueUid> altered_;
};

}  // namespace warren::queue_logs
