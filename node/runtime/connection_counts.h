#pragma once
// Limits on the connections and channels of virtual hosts and users hold for the whole cluster.
// Each node tells the others how many it has; so somebody who connects to two nodes within that
// moment may get one too many.

#include <boost/json.hpp>
#include <cstdint>
#include <string_view>

#include "base/clock.h"
#include "node/broker/broker.h"

namespace warren::server {

/// What this node has, of what has a limit: {"vhosts": {name: connections}, "users": {name:
/// connections}, "channels": {user: channels}}.
boost::json::object connection_counts(broker::Broker& broker);

/// The number under `name` in one of the three, of what another node said of itself; 0 when it said
/// nothing.
std::uint64_t used_in(const boost::json::value* brief, std::string_view kind,
                      std::string_view name);

/// What was told last. Owner: the loop's thread.
class UseTold {
 public:
  /// Looks when a connection or channel has come or gone, and else once a second: limits change,
  /// too. What is new is told twice: a call may be lost.
  bool has_news(broker::Broker& broker, Millis now);
  const boost::json::object& use() const { return use_; }

 private:
  boost::json::object use_;
  std::uint64_t changes_{0};
  Millis looked_{0}, tell_again_{0};
};

}  // namespace warren::server
