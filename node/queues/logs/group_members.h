#pragma once
// Which members the Raft group of each queue has. The copy that leads brings them to what the
// catalogue says, a step at a time; a group that lost most of them for good is put into the hands
// of one that is left.

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "cluster/membership/majority.h"
#include "cluster/placement/copy_places.h"
#include "cluster/replica/replica_node.h"
#include "node/queues/logs/groups_owner.h"

namespace warren::queue_logs {

/// A queue whose copy here knows of no leader.
struct Leaderless {
  const metadata::QueueDef* def{nullptr};
  membership::GroupRest rest;
  raft::LogEnd end;           ///< of this copy's log
  raft::Index committed{0};   ///< as far as it heard
  std::uint64_t messages{0};  ///< among what is committed
};

/// Of two votes both are needed, and either node's end would stop the queue. So classic queues and
/// streams have one until there are copies for three; then each gets its own as soon as it is up to
/// date. A quorum queue has as many as copies, as its users know it.
bool has_one_vote(const metadata::QueueDef& def);

/// The member's copy ends before the committed membership. That is true of a new copy that has its
/// vote while it is being filled.
bool lacks_membership(const raft::Core& leader, raft::NodeId node);

/// Pure. Owner: the broker's thread, outside the replica's turn.
class GroupMembers {
 public:
  struct Links {
    replica::ReplicaNode& replica;
    GroupsOwner& owner;
    raft::NodeId self;
    std::function<bool(raft::NodeId)> connected;
    std::function<bool(raft::NodeId)> rests;                  ///< as QueueGroups::Links
    std::function<CopyPlan(const metadata::QueueDef&)> plan;  ///< as QueueGroups::Links
    /// Proposes what the queue's log has; false while something waits still, for which indexes are
    /// promised.
    std::function<bool(metadata::QueueUid)> proposed;
    /// The group got an entry that is not the log's.
    std::function<void(metadata::QueueUid)> skip;
    std::function<std::uint64_t(metadata::QueueUid)> messages;
    /// The copy here goes on alone, with records that the others may not have agreed on.
    std::function<void(metadata::QueueUid)> taken_over;
    /// The next copy that this node has, in the order of uids; 0 = that was the last.
    std::function<metadata::QueueUid(metadata::QueueUid)> next_copy;
  };
  explicit GroupMembers(Links links) : links_(std::move(links)) {}

  /// This group's members may not be those that are wanted.
  void look_at(metadata::QueueUid uid) { unsettled_.insert(uid); }
  /// The same of all queues with a copy here, some with each step.
  void look_at_all() {
    all_wanted_ = true;
    wanted_to_ = 0;
  }
  /// One step for some groups. Often: the others wait for it.
  void step();
  /// Moves copies of queues that this node leads from nodes with many to those with few, some at a
  /// time. False when there is nothing to move now.
  bool even_out();
  /// The only vote is here, and another node is about to get its copy: it can take the vote then.
  bool awaits_next_voter(metadata::QueueUid uid) const;

  /// Takes the member out of the group for some seconds, so that it can replace its copy with an
  /// empty one. The group then takes it in and fills it as any new copy. True when this node leads
  /// the group, and the others have agreed to go on without the member.
  bool set_aside(metadata::QueueUid uid, raft::NodeId member);

  // ---- without a majority
  /// Looks for the leader of a copy here; nothing when there is one. A copy that was to go before
  /// it came holds nothing: who looks for the best one need not ask further.
  std::optional<Leaderless> without_leader(metadata::QueueUid uid) const;
  /// The next queue to look at: it has a copy here, or is among the `known` ones that nobody
  /// serves.
  metadata::QueueUid next_to_look_at(const std::set<metadata::QueueUid>& known,
                                     metadata::QueueUid behind) const;
  /// The copy here becomes the whole group. Data of the lost copies is gone.
  /// Errors: not_found; conflict (a majority can come back, there is a leader, or the log does not
  /// end at `end`).
  Result<void> take_over(metadata::QueueUid uid, raft::LogEnd end);

 private:
  bool is_settled(metadata::QueueUid uid);
  void keep_leaving(const metadata::QueueDef& def, const raft::Config& now,
                    std::map<std::uint64_t, metadata::MemberDef>& members) const;
  void change(const metadata::QueueDef& def, const CopyChange& change);
  bool has_its_copies(const metadata::QueueDef& def);

  Links links_;
  std::set<metadata::QueueUid> unsettled_;
  metadata::QueueUid looked_at_{0};
  bool all_wanted_{false};  ///< look_at() is wanted for all behind this one
  metadata::QueueUid wanted_to_{0};
  std::set<metadata::QueueUid> moving_;  ///< from node to node, by even_out()
  metadata::QueueUid evened_to_{0};
  /// The catalogue has not answered yet.
  std::shared_ptr<std::set<metadata::QueueUid>> asked_{
      std::make_shared<std::set<metadata::QueueUid>>()};
  struct Aside {
    raft::NodeId member;
    int steps;  ///< until it is taken in again
  };
  std::map<metadata::QueueUid, Aside> aside_;
  int changes_{0};  ///< so many more queues may get or lose a copy in this step
};

}  // namespace warren::queue_logs
