#pragma once
// Keeps a node whose store has gone back in time from leading, voting and helping to commit. Every
// synced write of a node gets a stamp, and the other nodes remember the newest stamp that they have
// heard: their mark. A store that does not contain a mark has lost writes. Pure. Owner: the owner
// of the ReplicaNode.

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.h"
#include "cluster/raft/core.h"
#include "cluster/replica/log_comparison.h"
#include "cluster/replica/stamps/rollback_frame.h"
#include "cluster/replica/stamps/store_history.h"
#include "cluster/replica/stamps/vote_permits.h"

namespace warren::replica {

class ReplicaNode;
struct Turn;

/// Invariants: 1. two nodes exchange no Raft messages until each has answered the other's mark;
/// 2. a starting node leads no queue until all disc nodes have answered, or the metadata has a
/// leader; 3. an outdated node neither leads a queue nor votes for one until it has compared its
/// logs with those of all disc nodes; 4. a mark is replaced only by a store that contains it;
/// 5. where a node may not vote, it helps to commit no entry.
class RollbackGuard {
 public:
  /// A starting node waits this long for disc nodes that do not answer, before it votes on the
  /// metadata. The time covers one round of redialling.
  static constexpr Millis kGreetingMs = 1'500;

  struct Links {
    /// The other members that keep their data on disc, witnesses included.
    std::function<std::vector<raft::NodeId>()> disc_nodes;
    /// Whether this node knows a leader of the metadata.
    std::function<bool()> has_leader;
    /// Whether an entry of a queue brings new messages.
    std::function<bool(const raft::Slice&)> adds_messages;
    std::function<std::string(raft::NodeId)> name;
  };

  /// Requires: the node has not loaded its groups yet, and outlives this object.
  RollbackGuard(ReplicaNode& node, Links links);
  ~RollbackGuard();
  RollbackGuard(const RollbackGuard&) = delete;
  RollbackGuard& operator=(const RollbackGuard&) = delete;
  /// Null if the node has no guard.
  static RollbackGuard* of(const ReplicaNode& node);

  /// Call before ReplicaNode::load. `takes_over`: an operator has chosen this store for a forced
  /// start, so it is used even if it was abandoned. Errors: those of StoreHistory::load.
  Result<void> load(bool takes_over = false);
  /// Call every 20 ms.
  void tick();
  /// An outdated node stops waiting for the disc nodes that do not answer. Data that only those
  /// nodes have is lost.
  void stop_waiting() { stops_waiting_ = true; }

  StoreHistory::State state() const { return history_.state; }
  bool is_abandoned() const { return state() == StoreHistory::State::abandoned; }
  bool may_lead_queues() const { return permits_.own().queues; }
  VotePermit permit_of(raft::NodeId node) const { return permits_.of(node); }
  /// Whether the two nodes have answered each other's marks.
  bool has_greeted(raft::NodeId peer) const;
  /// Whether the peer says that its store is outdated.
  bool is_outdated(raft::NodeId peer) const;
  /// The members, this one included, that were found outdated while this object has existed.
  const std::set<raft::NodeId>& once_outdated() const { return once_outdated_; }

  // ---- for the node
  /// Errors: corruption, unsupported, invalid_argument (it is meant for another node).
  Result<void> on_frame(raft::NodeId peer, std::string_view bytes);
  /// Whether the Raft messages of this run of the peer may be followed.
  bool admits(raft::NodeId peer, std::uint64_t run) const;
  /// Stamps a batch that is about to be written with a sync.
  void stamp(Turn& turn);
  void on_proposal(storage::GroupUid uid, const std::vector<raft::Slice>& bodies);

 private:
  /// The exchange with the current run of another node.
  struct Peer {
    std::uint64_t run{0};
    Stamp mark;                              ///< its mark of this node
    MarkVerdict verdict{MarkVerdict::none};  ///< on that mark
    MarkVerdict said{MarkVerdict::none};     ///< its verdict on this node's mark
    bool mark_is_fresh{false};
    bool wants_answer{false};
    Millis report_at{0};
  };

  void on_report(raft::NodeId from, std::uint64_t run, const StampReport& report);
  MarkVerdict judge(raft::NodeId from, const Peer& peer, const StampReport& report);
  void on_verdict(raft::NodeId from, MarkVerdict verdict);
  void on_durable(std::uint64_t count);
  bool awaits_answer(raft::NodeId node, const Peer& peer) const;
  void report_to(raft::NodeId to, Peer& peer);
  void send(raft::NodeId to, RollbackFrame::Payload payload);
  void answer(raft::NodeId to, const LogRequest& request);
  void enter(StoreHistory::State state);
  void note_run(std::uint64_t& last_run);
  void write_history();
  void update_permits();
  void permit(bool metadata, bool queues);
  void announce_permits();
  void wake_sole_voters();
  void compare_logs();
  void vote_on_metadata();
  void finish_comparison();
  void report_contradiction();

  ReplicaNode& node_;
  const Links links_;
  const std::uint64_t run_;
  VotePermits permits_;
  StoreHistory history_;
  Stamp durable_;
  std::vector<raft::NodeId> disc_nodes_;
  std::map<raft::NodeId, Peer> peers_;
  std::set<raft::NodeId> fresh_marks_, once_outdated_;
  std::unique_ptr<LogComparison> comparison_;
  std::uint64_t comparisons_{0};
  storage::GroupUid woken_to_{0};  ///< wake_sole_voters() continues after this uid
  struct {
    Millis greet_until{0}, isolated_until{0}, write_marks{0}, log_waiting{0}, report_write{0};
  } times_;
  struct {
    bool runs{false}, marks{false};
  } unwritten_;
  bool is_enabled_{false};   ///< a node that has never had a peer writes no stamps
  bool had_history_{false};  ///< at the start
  bool is_compared_{false};  ///< the metadata if the store is outdated, everything if abandoned
  bool stops_waiting_{false};
};

}  // namespace warren::replica
