#pragma once
// Takes a node out of service while its app runs: for maintenance mode, before a stop, or because
// its disc is full or it has an alarm whose scope is the node. The node then gives its leaderships
// away; in maintenance mode it also closes its client ports and connections.

#include <cstddef>
#include <memory>
#include <optional>

#include "base/clock.h"
#include "base/log.h"
#include "base/result.h"
#include "cluster/membership/standing.h"
#include "cluster/raft/types.h"

namespace warren::broker {
class Broker;
}
namespace warren::queue_logs {
class QueueGroups;
}

namespace warren::server {

class MetadataGroup;
class NodeShell;
struct AppIdentity;

/// Owner: NodeCore, on the loop's thread.
class Maintenance {
 public:
  struct Links {
    const Clock& clock;
    Logger& log;
    const AppIdentity& identity;
    broker::Broker& broker;
    queue_logs::QueueGroups& queue_groups;
    const MetadataGroup& group;
    NodeShell& shell;
  };

  explicit Maintenance(Links links) : links_(links) {}

  /// Enters maintenance mode until revive() or the app's stop. Client connections are closed with
  /// reply code 320, spread evenly over `spread_ms`. Repeat: does nothing.
  void drain(Millis spread_ms);
  Result<void> revive();
  bool draining() const { return drain_.has_value(); }
  /// Announces that this node will stop soon. The node serves until then, but its votes move to
  /// other nodes.
  void rest();
  /// The steady time of that call.
  std::optional<Millis> resting_since() const { return resting_since_; }
  /// Adds this node's maintenance mode and all nodes' alarms to AppIdentity::reported. It is a
  /// source of MetadataGroup::standings(), which other code should read instead.
  membership::Standing reported_standing(raft::NodeId node) const;
  /// Records that a caller, such as a pod's stop hook, waits for permission to stop this node. The
  /// wait lasts for as long as the caller keeps the returned token.
  std::shared_ptr<const void> begin_stop_wait() const { return stop_waits_; }
  bool has_stop_wait() const { return stop_waits_.use_count() > 1; }

  /// Call twice a second.
  void tick();
  /// Call when the app begins to stop. The stop sequence then takes over this class's work.
  void app_stops() { stopping_ = true; }

 private:
  struct Drain {
    Millis since, spread_ms;
    std::size_t clients;
  };

  bool has_node_alarm(raft::NodeId node) const;
  void hand_over();
  bool somebody_has_room() const;

  Links links_;
  std::optional<Drain> drain_;
  std::shared_ptr<const char> stop_waits_{std::make_shared<const char>()};
  std::optional<Millis> resting_since_;
  bool stopping_{false};
  Millis hand_over_at_{0}, hand_over_gap_{0};
};

}  // namespace warren::server
