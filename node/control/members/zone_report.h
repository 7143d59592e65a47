#pragma once
// The part of cluster_status about zones, and `explain stop --zone`. Owner: the loop's thread.

#include <boost/json.hpp>
#include <set>
#include <string>
#include <vector>

#include "cluster/membership/node_brief.h"
#include "cluster/placement/zone_losses.h"
#include "node/control/admin.h"

namespace warren::server {

/// Collects the members' answers to node_brief.
class ZoneReport {
 public:
  /// Takes the brief of a member. A member whose broker does not run counts as down.
  void add(const std::string& member, const membership::NodeBrief& brief);
  /// This node's standings, in which exactly those members are down that gave no brief of a running
  /// broker. Requires: this object and `app` outlive the result.
  membership::Standings standings(const App& app) const;
  /// Adds `node_tags`, `metadata_voters`, `can_lose.zones` and `can_lose.zone_text` to the result
  /// of cluster_status, as far as the cluster has tags, zones or disc nodes without a vote.
  void put(const App& app, boost::json::object& status) const;
  std::vector<placement::ZoneLoss> losses(const App& app) const;

 private:
  std::set<std::string> running_;
  placement::QueuesByZone going_on_;
};

/// Answers `explain` for the loss of the zone that the argument `subject` names.
void explain_zone(AdminCall& call);

/// The warnings for a policy whose `member-placement-tag` no node has; none for other commands.
std::vector<std::string> placement_warnings(const metadata::Catalogue& catalogue,
                                            const metadata::Command& command);

}  // namespace warren::server
