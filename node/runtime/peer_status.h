#pragma once
// The summaries (briefs, see node_brief.h) that the members exchange: this class keeps those of the
// other members and sends this node's own.

#include <boost/json.hpp>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "cluster/membership/briefs.h"
#include "cluster/membership/synced_marks.h"
#include "node/runtime/connection_counts.h"

namespace warren::server {

class ClusterService;
class Node;

/// Owner: the cluster service, on the loop's thread.
class PeerStatus {
 public:
  PeerStatus(Node& node, ClusterService& cluster) : node_(node), cluster_(cluster) {}

  void peer_up(std::uint64_t member) { briefs_.up(member); }
  void peer_down(std::uint64_t member) { briefs_.down(member); }
  void app_stopped() { briefs_.clear(); }
  /// Call on every tick. Asks the members whose briefs are due.
  void ask_briefs();
  /// Call on every tick. Sends this node's brief when its disc or its connection counts changed.
  void tell_news();
  /// Sends this node's brief at once. `done` runs when the others have answered, within `limit`.
  void tell_members(Millis limit, std::function<void()> done);
  /// Stores a brief that arrived in another call.
  void remember_brief(const std::string& name, boost::json::value brief);

  /// The member's last brief; null when there is none, or when it is old.
  const boost::json::value* last_brief(std::uint64_t member) const;
  /// The same, but only of a member that is connected and sends heartbeats.
  const boost::json::value* recent_brief(const std::string& name) const;
  /// The member's last brief says that it is in maintenance.
  bool in_maintenance(std::uint64_t member) const;
  /// The member's last brief has this flag set: "disc_stalls", "stops" or "is_cut".
  bool says(std::uint64_t member, std::string_view flag) const;
  /// The amount of synced data that each member has reported while this process has run.
  const membership::SyncedMarks& synced_marks() const { return marks_; }
  /// This node's own counts, as last sent. See connection_counts.h.
  const boost::json::object& connection_counts() const { return told_use_.use(); }

 private:
  void keep_brief(std::uint64_t member, boost::json::value brief);

  Node& node_;
  ClusterService& cluster_;
  membership::Briefs briefs_;
  membership::SyncedMarks marks_;
  ReportedConnectionCounts told_use_;
  bool told_disc_stalls_{false};
};

}  // namespace warren::server
