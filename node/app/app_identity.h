#pragma once
// The facts and links that the runtime gives to each app that it starts.

#include <boost/json/fwd.hpp>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "base/memory/memory_account.h"
#include "base/result.h"
#include "cluster/membership/local_state.h"
#include "cluster/membership/standing.h"
#include "cluster/metadata/catalogue.h"
#include "cluster/raft/types.h"
#include "node/config/protection_settings.h"
#include "node/queues/view/cluster_view.h"

namespace warren::replica {
class Transport;
}

namespace warren::server {

/// The bytes that the runtime holds outside the app.
struct RuntimeMemory {
  std::uint64_t log_lines{0};
  std::uint64_t unsent_entries{0};   ///< Raft's traffic to other nodes
  std::uint64_t unsent_messages{0};  ///< the traffic of the pipes
};

/// The identity of this node, and its connections to the other nodes.
struct AppIdentity {
  raft::NodeId self{1};
  std::uint64_t cluster{1};
  std::uint64_t incarnation{1};  ///< differs for each start of an app
  /// The node joins a cluster, whose members will send the catalogue. It founds no group.
  bool joins{false};
  /// The store once held the metadata group. If the group is missing now, the store was lost.
  bool synced{false};
  /// The cluster has lost its majority, and this node becomes the only member of the metadata
  /// group.
  bool taking_over{false};
  /// A RAM node keeps everything in memory and does not vote in the metadata group.
  bool ram{false};
  bool witness{false};  ///< holds no queues, and opens no client ports
  /// If false, the node opens no listeners and runs only to vote on its own removal.
  bool serves{true};
  /// The commands that a founding node applies first to the empty catalogue: the cluster with its
  /// feature flags, and the node itself. The flags determine how queues are created.
  std::vector<metadata::Command> introduction;
  /// The other members that keep their data on disc, as the state file lists them. May be empty.
  std::function<std::vector<raft::NodeId>()> disc_nodes;
  replica::Transport* consensus{nullptr};  ///< null if the node runs alone
  replica::Transport* metadata{nullptr};
  replica::Transport* queues{nullptr};
  /// The part of a member's standing that comes from connections and briefs. It may be empty.
  membership::Standings::Source reported;
  /// Whether another member's brief says that its disc stalls, which names the cause of a failover.
  /// It may be empty.
  std::function<bool(std::uint64_t member)> disc_stalls;
  /// Finds out whether a standby has taken the cluster's place, before the node serves clients. It
  /// may be empty.
  std::function<void(std::function<void()> done)> confirm_role;
  config::ProtectionSettings protection;  ///< trusted peers and refused operations
  /// Returns how much of a cluster-wide limit the other nodes use (connection_counts.h).
  std::function<std::uint64_t(std::string_view kind, std::string_view name)> used_elsewhere;
  /// Does the work of ClusterView::estimate_queue. If it is empty, the counts are unknown.
  std::function<void(metadata::QueueUid, const broker::ClusterView::OnEstimate&)> estimate_queue;
  /// Returns the host and the port that a member advertises for a listener; the port 0 for none.
  std::function<std::pair<std::string, std::uint16_t>(std::uint64_t member,
                                                      std::string_view listener)>
      advertised_by;
  /// Makes a control call to another member, as membership::OperationsEnv::ask does.
  std::function<void(const std::string& node, std::string method, boost::json::object args,
                     Millis limit, std::function<void(Result<boost::json::value>)> answer)>
      ask;
  std::function<RuntimeMemory()> runtime_memory;  ///< may be empty
  /// The runtime's account of listings, which gets its share from the app. It may be null.
  std::shared_ptr<MemoryAccount> listings;
};

/// The facts that come from the state file.
inline AppIdentity identity_from(const membership::LocalState& state) {
  AppIdentity identity;
  identity.self = raft::NodeId(membership::member_number(state.node_id));
  identity.cluster = membership::cluster_number(state.cluster_id);
  identity.incarnation = state.incarnation;
  identity.joins = !state.alone();
  identity.synced = state.synced;
  identity.taking_over = state.taking_over;
  identity.ram = state.ram;
  identity.witness = state.witness;
  identity.serves = !state.witness;
  return identity;
}

}  // namespace warren::server
