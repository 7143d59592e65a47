#pragma once
// Manages the membership of each queue's Raft group. The leader changes the membership one step at
// a time until it matches the catalogue. A group that has permanently lost its majority can be
// handed to one surviving member.

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "cluster/membership/majority.h"
#include "cluster/membership/witness_status.h"
#include "cluster/placement/copy_places.h"
#include "cluster/replica/replica_node.h"
#include "node/queues/logs/backlog_scheduler.h"
#include "node/queues/logs/groups_owner.h"

namespace warren::queue_logs {

/// A queue whose local replica knows of no leader.
struct Leaderless {
  const metadata::QueueDef* def{nullptr};
  membership::RemainingMembers rest;
  raft::LogEnd end;          ///< of this copy's log
  raft::Index committed{0};  ///< as far as this replica knows
  /// The messages in the committed entries. The number is unknown while the copy has failed.
  std::optional<std::uint64_t> messages{0};
};

using membership::has_one_vote;

/// Whether the member's log ends before the committed membership entry. That is the case for a new
/// replica that votes while it is still being filled.
bool lacks_membership(const raft::Core& leader, raft::NodeId node);

/// Whether the member has yet to receive the queue's older messages.
bool lacks_history(const raft::Core& leader, raft::NodeId node);

/// Pure. Owner: the broker's thread, outside the replica's turn.
class GroupMembers {
 public:
  struct Links {
    replica::ReplicaNode& replica;
    GroupsOwner& owner;
    raft::NodeId self;
    const membership::Standings& standings;
    std::function<CopyPlan(const metadata::QueueDef&)> plan;  ///< as QueueGroups::Links
    /// Proposes the queue's pending records. Returns false while records with reserved indexes are
    /// still waiting.
    std::function<bool(metadata::QueueUid)> proposed;
    /// Tells the queue's log that the group has appended an entry of its own.
    std::function<void(metadata::QueueUid)> skip;
    std::function<std::uint64_t(metadata::QueueUid)> messages;
    /// Reports that the local replica continues alone, with records that the others may not have
    /// committed.
    std::function<void(metadata::QueueUid)> taken_over;
    /// Returns the uid of this node's next replica in ascending order, or 0 after the last.
    std::function<metadata::QueueUid(metadata::QueueUid)> next_copy;
    /// As WitnessFailover::permits; may be empty.
    std::function<bool(metadata::QueueUid, const raft::Config&, const raft::Config&)> permits{};
    /// The size of the local replica; may be empty.
    std::function<std::uint64_t(metadata::QueueUid)> bytes{};
    /// Tells the queue's log that a new replica has been requested; may be empty.
    std::function<void(metadata::QueueUid)> expect_replica{};
    std::shared_ptr<BacklogScheduler> backlogs{};  ///< may be null
  };
  explicit GroupMembers(Links links) : links_(std::move(links)) {}

  /// The number of replicas that the queue gets if there are enough nodes.
  std::uint32_t planned_count(const metadata::QueueDef& def) const {
    return links_.plan(def).copies;
  }
  /// Schedules a check of this group's membership.
  void look_at(metadata::QueueUid uid) { unsettled_.insert(uid); }
  /// Schedules a check of all queues with a local replica, spread over several steps.
  void look_at_all() {
    all_wanted_ = true;
    wanted_to_ = 0;
  }
  /// Advances some groups by one step. Call it often, because the other groups wait their turn.
  void step();
  /// Call before each turn of the replica. While very many groups have changes to make, this goes
  /// on between the steps as fast as the changes are committed.
  void continue_step();
  /// Advances one group at once, beyond the bound on new replicas per step. It is meant for a new
  /// queue whose publishers wait for its second replica, which costs little.
  void hurry(metadata::QueueUid uid);
  /// Call when the local replica has ended.
  void forget(metadata::QueueUid uid) {
    awaiting_plan_.erase(uid);
    added_first_.erase(uid);
  }
  /// Whether this node has the only vote while another node is about to receive a replica, which
  /// could then take over the vote.
  bool awaits_next_voter(metadata::QueueUid uid) const;

  /// The number of queues that this stopping node would leave with too few replicas, and for which
  /// another node is being filled or is about to be.
  std::size_t copies_to_fill() const;

  /// The next change of the queue's replicas that this node will request as its leader, if any.
  std::optional<CopyChange> planned_change(const metadata::QueueDef& def) const {
    return next_change(def, links_.plan(def), links_.self.value);
  }

  /// Removes the member from the group for a few seconds, so that it can replace its replica with
  /// an empty one. The group then adds and fills it like any new replica. Returns true once this
  /// node leads the group and the removal is committed.
  bool set_aside(metadata::QueueUid uid, raft::NodeId member);

  /// Requires: Links::backlogs.
  BacklogScheduler& backlogs() const { return *links_.backlogs; }

  // ---- for the balancer
  UnloggedBacklog backlog_of(metadata::QueueUid uid) const {
    return links_.backlogs ? links_.backlogs->state_of(uid) : UnloggedBacklog::none;
  }
  /// Whether the group's membership is being checked or changed.
  bool is_changing(metadata::QueueUid uid) const { return unsettled_.contains(uid); }
  bool awaits_catalogue(metadata::QueueUid uid) const { return asked_->contains(uid); }
  /// Whether the queue needs a new replica that is too large to be placed without the planner.
  bool awaits_plan(metadata::QueueUid uid) const { return awaiting_plan_.contains(uid); }
  /// Grows whenever a queue begins to wait for the planner.
  std::uint64_t plan_requests() const { return plan_requests_; }
  /// Adds a replica, or replaces one. Requires: this node leads the queue.
  void begin_move(const metadata::QueueDef& def, const CopyChange& move);
  /// Takes back a move whose old replica is still in the group. Returns false if it is too late.
  bool reverse_move(const metadata::QueueDef& def, const CopyChange& move);
  /// Whether the old replica of a move is going to be removed.
  bool is_moving_from(const metadata::QueueDef& def, std::uint64_t node) const;

  // ---- without a majority
  /// Describes the local replica if it has no leader; returns nothing otherwise. A replica that was
  /// removed before it was ever filled is reported as empty, so a search for the best replica need
  /// not wait for it.
  std::optional<Leaderless> without_leader(metadata::QueueUid uid) const;
  /// Returns the next queue after `behind` that has a local replica or is among the `known`
  /// unserved queues.
  metadata::QueueUid next_to_look_at(const std::set<metadata::QueueUid>& known,
                                     metadata::QueueUid behind) const;
  /// Makes the local replica the group's only member. Data held only by the lost replicas is gone.
  /// Errors: not_found; conflict (a majority can come back, there is a leader, or the log does not
  /// end at `end`).
  Result<void> take_over(metadata::QueueUid uid, raft::LogEnd end);
  /// Announces that the queue will go on from the local replica, although consumers may hold later
  /// messages. Their acknowledgements must not remove new messages at the same positions.
  void expect_lost_tail(metadata::QueueUid uid) const { links_.taken_over(uid); }

 private:
  void look_at_some();
  bool take_budget(metadata::QueueUid uid);
  bool is_settled(metadata::QueueUid uid);
  void keep_leaving(const metadata::QueueDef& def, const raft::Config& now,
                    std::map<std::uint64_t, metadata::MemberDef>& members) const;
  void change(const metadata::QueueDef& def, const CopyChange& change);
  std::optional<CopyChange> change_for_stop(const metadata::QueueDef& def,
                                            raft::NodeId leader) const;
  bool has_its_copies(const metadata::QueueDef& def);
  bool continue_move(const metadata::QueueDef& def, const CopyPlan& plan);
  bool leave_to_planner(metadata::QueueUid uid, const CopyPlan& plan, const CopyChange& change);
  bool is_spread_over_zones(const metadata::QueueDef& def, const CopyPlan& plan);

  Links links_;
  std::set<metadata::QueueUid> unsettled_;
  metadata::QueueUid looked_at_{0};
  bool all_wanted_{false};  ///< look_at() is pending for all uids after `wanted_to_`
  metadata::QueueUid wanted_to_{0};
  std::set<metadata::QueueUid> moving_;  ///< queues whose replicas move to even out the zones
  std::set<metadata::QueueUid> awaiting_plan_;
  std::uint64_t plan_requests_{0};
  /// The moves that remove their old replica in a second change. If the leader changes in between,
  /// the queue may keep both replicas.
  std::map<metadata::QueueUid, CopyChange> added_first_;
  /// Nodes that were away when a replica was placed by zone or by name, or needed a replacement.
  /// Their return changes that decision, even if the periodic check of the members missed it.
  std::set<raft::NodeId> passed_over_;
  /// Queues with a change request that the catalogue has not answered yet.
  std::shared_ptr<std::set<metadata::QueueUid>> asked_{
      std::make_shared<std::set<metadata::QueueUid>>()};
  struct Aside {
    raft::NodeId member;
    int steps;  ///< steps until the member is added again
  };
  std::map<metadata::QueueUid, Aside> aside_;
  int changes_{0};  ///< the budget for replica changes that is left in this step
  /// The groups that have just changed, with the steps for which they are checked before all
  /// others. No other group begins to change while there are many.
  std::map<metadata::QueueUid, int> changing_;
  metadata::QueueUid followed_to_{0};  ///< in changing_
  int idle_looks_{0};                  ///< calls of look_at_some() in a row that changed nothing
};

}  // namespace warren::queue_logs
