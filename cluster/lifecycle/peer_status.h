#pragma once
// The summaries (briefs, see membership/node_brief.h) that the members exchange: this class keeps
// those of the other members and sends this node's own.

#include <cstdint>
#include <functional>
#include <string>

#include "base/clock.h"
#include "cluster/lifecycle/host.h"
#include "cluster/membership/briefs.h"
#include "cluster/membership/synced_marks.h"

namespace warren::lifecycle {

class Lifecycle;

class PeerStatus {
 public:
  PeerStatus(Host& host, Lifecycle& lifecycle)
      : host_(host), env_(host.env()), lifecycle_(lifecycle) {}

  void peer_up(std::uint64_t member) { briefs_.up(member); }
  void peer_down(std::uint64_t member) { briefs_.down(member); }
  void app_stopped() { briefs_.clear(); }
  /// Call on every tick. Asks the members whose briefs are due.
  void ask_briefs();
  /// Call on every tick. Sends this node's brief when its disc or the members that lost entries
  /// changed, and when the end of a process has been proven.
  void tell_news();
  /// Sends this node's brief at once. `done` runs when the others have answered, within `limit`.
  void tell_members(Millis limit, std::function<void()> done);
  /// Stores a brief that arrived in another call.
  void remember_brief(const std::string& name, membership::NodeBrief brief);

  /// The member's last brief; null when there is none, or when it is old.
  const membership::NodeBrief* last_brief(std::uint64_t member) const;
  /// The same, but only of a member that is connected and sends heartbeats.
  const membership::NodeBrief* recent_brief(const std::string& name) const;
  /// The part of a member's standing that comes from the briefs and from its connection.
  membership::Standing reported_standing(raft::NodeId node, raft::NodeId self) const;
  /// The amount of synced data that each member has reported while this process has run.
  const membership::SyncedMarks& synced_marks() const { return marks_; }

 private:
  void keep_brief(std::uint64_t member, membership::NodeBrief brief);

  Host& host_;
  membership::OperationsEnv& env_;
  Lifecycle& lifecycle_;
  membership::Briefs briefs_;
  membership::SyncedMarks marks_;
  bool told_disc_stalls_{false};
  membership::NamedValues<std::uint64_t> told_ends_;
};

}  // namespace warren::lifecycle
