#pragma once
// The facts about the whole cluster, and the checks that the table of conditions makes on them.
// Pure.

#include <boost/json.hpp>
#include <cstdint>
#include <string>
#include <vector>

#include "base/clock.h"
#include "node/control/verdict/conditions.h"

namespace warren::server {

struct HeldQueueFacts {
  std::string vhost, name, reason;
  bool is_delayed_exchange{false};
  std::uint64_t publishers{0};
  std::vector<std::string> named_publishers;
};

/// A part that was not examined stays empty.
struct ClusterFacts {
  /// The user may see commands, and the details of nodes.
  bool shows_details{true};
  std::string stopped_node;  ///< this node, if its broker does not run
  /// The results of cluster_status, standby_status and migrate_status.
  boost::json::object status, standby, migration;
  /// The rows of list_shovels, list_federation_links and list_quotas.
  boost::json::array shovels, links, quotas;
  /// The alarms that this node obeys, as in the result of the method `alarms`.
  boost::json::array alarms;
  std::vector<HeldQueueFacts> holds;
  std::vector<Evidence> vanished_members, discovery_failures;
  std::vector<std::string> copies_without_room;
  std::vector<std::string> flags_to_enable;  ///< those that `enable_feature_flag all` would enable
  std::uint64_t unavailable_queues{0};
  std::vector<Evidence> unavailable_examples;
  Millis backup_age_ms{0};
  double dropped{0};  ///< messages a second that reach no queue
};

/// The members without a running broker, from the result of cluster_status.
std::vector<std::string> absent_members(const boost::json::object& status);

namespace cluster_checks {

using Cases = std::vector<Evidence>;

Cases stopped_node(const ClusterFacts& facts);
Cases lost_majority(const ClusterFacts& facts);
Cases absent_nodes(const ClusterFacts& facts);
Cases alarms(const ClusterFacts& facts);
Cases broken_links(const ClusterFacts& facts);
Cases drained_nodes(const ClusterFacts& facts);
Cases impaired_nodes(const ClusterFacts& facts);
Cases uncounted_nodes(const ClusterFacts& facts);
Cases slow_nodes(const ClusterFacts& facts);
Cases slow_links(const ClusterFacts& facts);
Cases vanished_nodes(const ClusterFacts& facts);
Cases failed_discovery(const ClusterFacts& facts);
Cases disabled_flags(const ClusterFacts& facts);
Cases lack_of_room(const ClusterFacts& facts);
Cases held_queues(const ClusterFacts& facts);
Cases elections(const ClusterFacts& facts);
/// Returns only the examples.
Cases unavailable_queues(const ClusterFacts& facts);
Cases terminated_shovels(const ClusterFacts& facts);
Cases blocked_shovels(const ClusterFacts& facts);
Cases starting_shovels(const ClusterFacts& facts);
Cases failed_links(const ClusterFacts& facts);
Cases starting_links(const ClusterFacts& facts);
Cases reached_limits(const ClusterFacts& facts);
Cases standby(const ClusterFacts& facts);
Cases migration(const ClusterFacts& facts);
Cases old_backup(const ClusterFacts& facts);
Cases dropped_messages(const ClusterFacts& facts);

}  // namespace cluster_checks

}  // namespace warren::server
