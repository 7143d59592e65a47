#pragma once
// Adds members to the catalogue's list and removes them, and makes the voters of the metadata group
// follow that list.

#include <functional>
#include <memory>
#include <string>

#include "base/clock.h"
#include "base/result.h"
#include "cluster/lifecycle/roster.h"
#include "cluster/membership/lost_identity.h"
#include "cluster/membership/node_view.h"
#include "cluster/membership/votes.h"

namespace warren::lifecycle {

/// This node's knowledge of the Raft groups. The result refers to `app`.
membership::LostIdentity::Facts group_facts(const Member& app);

class MemberChanges {
 public:
  MemberChanges(Host& host, Roster& roster) : host_(host), env_(host.env()), roster_(roster) {}

  /// Puts a node that asks to join on the list. Requires: the app runs.
  void admit(const membership::JoinRequest& request,
             std::function<void(Result<membership::Admission>)> done);
  /// Takes a member off the list. `done` runs when the group no longer counts it. Requires: the app
  /// runs.
  void dismiss(const std::string& node_id, Completion done);
  /// Call on every tick. Records this node's tags, and changes the group's membership.
  /// `is_omitted` names the unreachable members that peer discovery no longer lists.
  void reconcile(const std::function<bool(raft::NodeId)>& is_omitted = {});
  /// Call when the app has started. Removes the members that a forced start left behind.
  void leave_behind();
  /// Call when the app has started. Carries out `forget_cluster_node --offline`.
  void forget_asked();

 private:
  Result<membership::JoinRequest> as_replacement(membership::JoinRequest request);
  void announce_tags(Member& app);
  void await_removed(raft::NodeId node, Millis until, Completion done);

  Host& host_;
  membership::OperationsEnv& env_;
  Roster& roster_;
  membership::LostIdentity lost_identity_;
  Millis announce_at_{0};
  std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::lifecycle
