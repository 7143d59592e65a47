#pragma once
// Runs the timers of all groups of a node, and paces the work that they cause. A paced group whose
// timer is due waits in a line until a window has room, so a failure that concerns 100,000 groups
// puts only a few hundred messages in front of any other. Groups that are not paced, such as the
// metadata, get their ticks on time. Owner: the replica node.

#include <cstddef>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "base/prng.h"
#include "cluster/replica/group.h"
#include "cluster/replica/group_need.h"
#include "cluster/replica/group_table.h"
#include "cluster/replica/hand_over.h"
#include "cluster/replica/pacing/recent_groups.h"
#include "cluster/replica/pacing/timers.h"
#include "cluster/replica/pacing/work_lines.h"

namespace warren::replica {

/// Invariants: 1. the timers of a paced group run only while it is admitted; 2. no call examines
/// more than a few slices of paced groups.
class Pacer {
 public:
  struct Links {
    const GroupTable& groups;
    PeerTable& peers;
    const Clock& clock;
    const raft::Options& raft;
    const GroupContext& context;
    std::function<void(Group&)> touch;  ///< has the group's output carried out in a turn
    std::function<void()> wake;         ///< asks for a turn
  };
  Pacer(Links links, const PacingOptions& options, std::uint64_t seed);

  // ---- for the node's owner
  /// A client waits for the group, so its work goes before that of idle groups.
  void hurry(storage::GroupUid uid);
  bool holds_elections() const { return holds_elections_; }
  /// Ends PacingOptions::holds_elections.
  void allow_elections();
  /// Sets raft::Options::yields_catch_up for all paced groups.
  void set_catch_ups_yield(bool yield) const {
    links_.context.patient_raft->yields_catch_up = yield;
  }
  /// The groups that wait for this work or are at it. A group that has found a leader may be
  /// counted until its turn comes.
  std::size_t backlog(Work work) const { return lines_.size(work); }
  /// As WorkLines::queueing_ms. Every timer of a paced group is that much longer.
  Millis queueing_ms() const { return lines_.queueing_ms(); }
  /// Removes and returns a group that a client waits for and that has no majority; 0 = none.
  storage::GroupUid take_stranded();

  // ---- changes of a group
  void add(Group& group);
  void remove(Group& group);
  /// Call after the group's output was carried out.
  void schedule(Group& group, Millis now);
  /// Call before the group's core gets a message.
  void before_message(Group& group, const raft::Message& message, Millis now);
  void note_proposal(Group& group, Millis now);
  /// As ReplicaNode::nominate, for a member that knows no leader.
  void nominate(Group& group);

  // ---- changes that concern many groups
  void on_suspected(raft::NodeId peer);
  /// `again`: this node knew an earlier process of the peer.
  void on_restarted(raft::NodeId peer, bool again);
  void hand_over(HandOver order);
  /// Called immediately before a leadership is transferred, unless the disc has stalled. The heir
  /// gets the entries that this function proposes.
  std::function<void(storage::GroupUid)> before_transfer{[](storage::GroupUid) {}};
  /// Is asked by ReplicaNode::transfer, unless the disc has stalled. Returns true if the group's
  /// owner is going to repeat the call.
  std::function<bool(storage::GroupUid, raft::NodeId)> defers_transfer{
      [](storage::GroupUid, raft::NodeId) { return false; }};
  /// Whether the group's leader has state that is in no log, and that would end with its term.
  std::function<bool(storage::GroupUid)> has_unlogged_state{
      [](storage::GroupUid) { return false; }};
  /// While `ms` is not 0, the groups give up their leaderships, and stand back until `ms` later.
  /// The only member of a group stays its leader, and so does an only voter with unlogged state.
  void stand_back(Millis ms) { stand_back_ms_ = ms; }

  /// While the node is not permitted to lead, its paced groups start no election.
  void set_permitted(bool permitted);

  /// Call every 20 ms.
  void tick();
  /// Call at the start of each turn.
  void run();
  /// Whether run() has something to do at once.
  bool has_work() const;

 private:
  /// An admitted group's place in a window.
  struct Place {
    enum class Kind : std::uint8_t { campaign, question, heartbeat, transfer };
    Kind kind{Kind::heartbeat};
    bool was_refused{false};  ///< a voter has refused the campaign
    Millis since{0};
    Millis retry_at{0};
    Millis progress_at{0};
    Millis deadline{0};      ///< the follower's, when it asked its leader
    raft::Index target{0};   ///< the entry that all present members are to hold
    raft::Index matches{0};  ///< as sum_of_matches() at `progress_at`
  };
  /// A visit to all paced groups, in slices.
  struct Pass {
    storage::GroupUid visited{0};
    std::set<raft::NodeId> restarted, returned;
    std::set<storage::GroupUid> led_anew;  ///< by the new process of a restarted node
    bool hands_over{false};
    bool is_urgent{false};  ///< it begins as soon as the previous pass has ended
  };

  Group* find(storage::GroupUid uid) const { return links_.groups.find(uid); }
  void arm(Group& group, Millis at);
  void on_timer(Group& group, Millis now);
  void tick_unpaced(Group& group, Millis now);
  Millis rest_ms(const Group& group) const;
  Need need(Group& group, Millis now);
  bool review(Group& group, Millis now);
  void forget_leader(Group& group, Millis delay, Millis now);
  void step_down(Group& group, Millis now);

  void admit(Work work, Millis now);
  void act(Group& group, Place& place, Millis now);
  void follow_up(Group& group, Place& place, Millis now);
  bool is_finished(const Group& group, const Place& place) const;
  void release(Group& group);

  Pass& next_pass() { return next_ ? *next_ : next_.emplace(Pass{}); }
  void note_changed_peers(Millis now);
  void continue_pass(Millis now);
  void visit(Group& group, const Pass& pass, Millis now);
  void visit_recent(raft::NodeId leader, const Pass& pass, Millis now);

  const Links links_;
  const std::size_t slice_;
  bool holds_elections_;
  bool is_permitted_{true};
  Prng prng_;
  Timers timers_;
  bool timers_are_behind_{false};
  WorkLines lines_;
  std::map<storage::GroupUid, Place> places_;
  std::set<storage::GroupUid> unpaced_;
  RecentGroups recent_;
  std::set<storage::GroupUid> stranded_;
  std::optional<Pass> pass_, next_;
  Millis pass_ended_at_{0};
  HandOver hand_over_;
  Millis stand_back_ms_{0};
};

}  // namespace warren::replica
