#pragma once
// Connection and channel limits of virtual hosts and users apply to the whole cluster. Each node
// reports its counts to the others, so a client that connects to two nodes between reports may
// exceed a limit by one.

#include <cstdint>
#include <string_view>

#include "base/clock.h"
#include "cluster/membership/node_brief.h"
#include "node/broker/broker.h"

namespace warren::server {

/// This node's counts for the vhosts and users that have a limit: {"vhosts": {name: connections},
/// "users": {name: connections}, "channels": {user: channels}}.
membership::NodeBrief::LimitedUse connection_counts(broker::Broker& broker);

/// Reads the count for `name` from the section `kind` of another node's brief; 0 if it is absent.
std::uint64_t used_in(const membership::NodeBrief* brief, std::string_view kind,
                      std::string_view name);

/// The counts that were last reported. Owner: the loop's thread.
class ReportedConnectionCounts {
 public:
  /// Recounts when a connection or channel has opened or closed, and otherwise once a second,
  /// because limits change too. A change is reported twice, because a call may be lost.
  bool has_news(broker::Broker& broker, Millis now);
  const membership::NodeBrief::LimitedUse& use() const { return use_; }

 private:
  membership::NodeBrief::LimitedUse use_;
  std::uint64_t changes_{0};
  Millis looked_{0}, tell_again_{0};
};

}  // namespace warren::server
