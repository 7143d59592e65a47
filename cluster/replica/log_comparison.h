#pragma once
// Compares the logs of a node whose store has gone back in time with those of the other nodes, one
// page of groups at a time. Pure. Owner: RollbackGuard.

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <vector>

#include "base/clock.h"
#include "cluster/replica/stamps/rollback_frame.h"

namespace warren::replica {

class ReplicaNode;

/// The terms that a node skips when it votes although it has not compared with another node.
inline constexpr raft::Term kSkippedTerms = 10'000;

/// Where another copy is ahead, the node records that copy's end as a promise. It then neither
/// stands nor votes for a shorter log, as if it still had what it acknowledged. Where that would
/// leave the group without a candidate, the best copy is told to take the group over.
/// The node also enters the highest term of any copy, so it follows no leader that it has deposed.
/// Requires: the node neither votes nor helps to commit in these groups meanwhile.
class LogComparison {
 public:
  struct Plan {
    std::vector<raft::NodeId> peers;
    storage::GroupUid after{0};  ///< Only the groups with higher uids are compared.
    /// The node's copies count for nothing, and it will never vote again.
    bool is_abandoned{false};
    std::uint64_t first_round{0};  ///< higher than the rounds of earlier comparisons
    /// The node enters a term that is this much higher than any that it sees. A node that is not
    /// compared may have led the terms between with this node's forgotten vote.
    raft::Term skipped_terms{0};
  };
  using Send = std::function<void(raft::NodeId, LogRequest)>;

  LogComparison(ReplicaNode& node, Plan plan, Send send);

  /// The answer of `node` to a request, without the take-overs.
  static LogPage page_of(const ReplicaNode& node, raft::NodeId asker, const LogRequest& request);

  /// Call about every 20 ms.
  void tick();
  void on_page(raft::NodeId peer, LogPage page);

  /// Whether all groups are compared, and the promises are durable.
  bool is_done() const { return after_ == kLastGroup && skipped_to_ == kLastGroup; }
  const Plan& plan() const { return plan_; }
  /// The number of groups in which the node was behind, and of those that were taken over.
  std::size_t behind() const { return behind_; }
  std::size_t taken_over() const { return taken_over_; }

 private:
  static constexpr storage::GroupUid kLastGroup = ~storage::GroupUid{0};
  using Copies = std::vector<std::pair<raft::NodeId, const LogReport*>>;

  void ask();
  void compare_pages();
  bool compare(storage::GroupUid uid, Copies& copies, storage::WriteBatch& batch);
  raft::LogEnd own_end(storage::GroupUid uid) const;
  void recall_term(storage::GroupUid uid, raft::Term term, storage::WriteBatch& batch);
  void skip_some_terms();
  void promise(storage::GroupUid uid, raft::LogEnd end, storage::WriteBatch& batch);

  ReplicaNode& node_;
  const Plan plan_;
  const Send send_;
  storage::GroupUid after_;
  storage::GroupUid skipped_to_;       ///< The groups up to this uid have skipped their terms.
  storage::GroupUid newest_queue_{0};  ///< the highest uid among the node's queues
  std::uint64_t round_;
  Millis ask_at_{0};
  bool writes_{false};
  std::map<raft::NodeId, LogPage> pages_;
  std::map<raft::NodeId, std::vector<CopyEnd>> take_over_;
  std::map<storage::GroupUid, bool> behind_in_page_;  ///< true if the group is taken over
  std::size_t behind_{0}, taken_over_{0};
  std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::replica
