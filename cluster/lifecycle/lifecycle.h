#pragma once
// The steps of a member's start and stop. This class owns the other decisions of the folder, and
// gives them their ticks. Owner: the host, for the life of the process.

#include <cstdint>
#include <functional>

#include "cluster/lifecycle/absence_watch.h"
#include "cluster/lifecycle/discovery_watch.h"
#include "cluster/lifecycle/host.h"
#include "cluster/lifecycle/last_resort.h"
#include "cluster/lifecycle/lost_members.h"
#include "cluster/lifecycle/member_changes.h"
#include "cluster/lifecycle/member_expiry.h"
#include "cluster/lifecycle/partition_watch.h"
#include "cluster/lifecycle/peer_status.h"
#include "cluster/lifecycle/roster.h"
#include "cluster/lifecycle/two_node_failover.h"
#include "cluster/lifecycle/vote_hand_over.h"
#include "cluster/membership/older_cluster_watch.h"
#include "cluster/membership/rejoin.h"

namespace warren::lifecycle {

/// Order: before_app(), app_opened(), app_started(), await_vote(), tick(), app_stopped().
class Lifecycle {
 public:
  explicit Lifecycle(Host& host);

  /// Prepares the start of the app. The node deletes the data of a cluster that it has left, founds
  /// or joins a cluster, and dials the members. Errors: conflict, if the node was removed.
  void before_app(Completion done);
  /// Sets a damaged store aside and joins as a new member. Errors: the obstacle, with advice.
  void rebuild(const Error& damage, const Completion& done);
  /// Call when the stored catalogue has been read, and the start waits for the other members.
  void app_opened();
  /// Call when the catalogue is up to date.
  void app_started();
  /// `done` runs when the metadata group counts this node, or after a time limit.
  void await_vote(std::function<void()> done);
  /// Call every 50 ms between app_started() and app_stopped(); on a single node, every second.
  void tick();
  /// Call just before the app is destroyed.
  void app_stopped();
  /// Starts the app again. `was_put_back`: a member reports that this process went back in time.
  void begin_new_run(bool was_put_back);

  /// The answer to `cluster_probe`. `is_booting`: the first start of this process is under way.
  membership::NodeView view(bool is_booting) const;
  /// The part of this node's brief on which the other members base their decisions.
  membership::NodeBrief brief() const;
  PeerStatus& peer_status() { return peer_status_; }
  Roster& roster() { return roster_; }
  MemberChanges& member_changes() { return member_changes_; }
  LostMembers& lost_members() { return lost_members_; }
  VoteHandOver& vote_hand_over() { return vote_hand_over_; }
  TwoNodeFailover& two_node_failover() { return two_node_failover_; }
  const AbsenceWatch& absences() const { return absences_; }
  const DiscoveryWatch& discovery_watch() const { return discovery_watch_; }
  const PartitionWatch& partition_watch() const { return partition_watch_; }
  membership::OlderClusterWatch& older_cluster_watch() { return older_cluster_watch_; }

 private:
  void check_then_dial(Completion done, int attempts);
  void watch_leader();
  bool still_starts(std::uint64_t start) const;
  void search_while_starting(std::uint64_t start);
  void ask_for_later_runs(std::uint64_t start);
  void await_vote_until(Millis until, const std::function<void()>& done);
  void save_state(membership::LocalState state);
  void restart_broker();

  Host& host_;
  membership::OperationsEnv& env_;
  membership::Operations& operations_;
  Roster roster_{host_};
  PeerStatus peer_status_{host_, *this};
  MemberChanges member_changes_{host_, roster_};
  LostMembers lost_members_{host_, roster_, peer_status_.synced_marks()};
  LastResort last_resort_{host_};
  AbsenceWatch absences_{host_, peer_status_};
  VoteHandOver vote_hand_over_{host_, std::bind_front(&PeerStatus::tell_members, &peer_status_)};
  TwoNodeFailover two_node_failover_{host_};
  PartitionWatch partition_watch_{host_, peer_status_};
  DiscoveryWatch discovery_watch_{host_, peer_status_};
  MemberExpiry member_expiry_;
  membership::OlderClusterWatch older_cluster_watch_;
  membership::Rejoin rejoin_{env_, operations_, host_.options().returns_after_removal,
                             host_.options().forget_ram_nodes_after_ms != 0};
  bool started_{false};
  std::uint64_t starts_{0};
  mutable std::uint64_t briefs_made_{0};
};

}  // namespace warren::lifecycle
