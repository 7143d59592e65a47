#pragma once
// The groups of shared subscriptions. A member is a session whose queue has a binding for the
// shared filter, so a membership ends with its session. Pure. Owner: the broker's thread.

#include <map>
#include <span>
#include <string>
#include <string_view>

#include "base/clock.h"
#include "cluster/metadata/types.h"

namespace warren::broker {
class Broker;
}

namespace warren::broker::mqtt_state {

/// The argument of a group's binding that has the shared filter, with the name of the group.
inline constexpr std::string_view kSharedFilterArgument = "x-mqtt-shared-filter";

/// Whether the group has a member apart from the session with the queues `own`. The cost depends on
/// the size of the group, and not on the number of bindings.
bool has_members(Broker& broker, const std::string& vhost, std::string_view exchange,
                 std::string_view shared_filter, std::span<const std::string> own = {});

/// Deletes the queues of groups that have lost their last member without a connection noticing it,
/// as when a session expires or its node dies. Owner: the Sweeper.
class GroupSweeper {
 public:
  explicit GroupSweeper(Broker& broker) : broker_(broker) {}
  /// Looks at the next few groups.
  void step();

 private:
  void visit(const metadata::QueueDef& queue);

  Broker& broker_;
  std::string vhost_, queue_;  ///< the last queue that has been looked at
  /// The time since which a group has had no member, as of this pass and of the one before.
  std::map<metadata::QueueUid, Millis> empty_since_, empty_before_;
};

}  // namespace warren::broker::mqtt_state
