#pragma once
// The progress of the queues' recovery from a failure or a restart, as operators are shown it.
// Owner: the loop's thread.

#include <boost/json/object.hpp>
#include <cstddef>

namespace warren::broker {
class Broker;
}

namespace warren::server {

class App;

struct PendingElections {
  std::size_t queues{0};      ///< the replicated queues for which this node knows no leader
  std::size_t replicated{0};  ///< all replicated queues
  /// Most of `queues` have enough running nodes, and are not overdue.
  bool are_under_way{false};
};

/// Examines a bounded sample of the queues.
PendingElections pending_elections(broker::Broker& broker);

/// The queues that this node leads and in which a running member lacks entries.
/// Requires: the app has its metadata group.
std::size_t copies_catching_up(App& app);

/// The field `recovery` of cluster_status. It is empty if there is nothing to say.
boost::json::object recovery_json(const PendingElections& elections, std::size_t catching_up);

}  // namespace warren::server
