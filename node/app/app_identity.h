#pragma once
// The facts and links that the runtime gives to each app that it starts.

#include <cstdint>
#include <functional>
#include <string_view>
#include <vector>

#include "cluster/metadata/catalogue.h"
#include "cluster/raft/types.h"
#include "node/config/protection_settings.h"

namespace warren::replica {
class Transport;
}

namespace warren::server {

/// Who this node is, and how it finds the others.
struct AppIdentity {
  raft::NodeId self{1};
  std::uint64_t cluster{1};
  std::uint64_t incarnation{1};  ///< another one for each start of an app
  bool joins{false};        ///< a cluster's members will send the catalogue: nothing is founded
  bool synced{false};       ///< the store held the group once: without it, it was lost
  bool taking_over{false};  ///< of a cluster without a majority: the group is this node's alone
  bool ram{false};          ///< keeps everything in memory, and only listens in the group
  bool witness{false};      ///< holds no queues, and opens no client ports
  bool serves{true};        ///< false: a member without listeners, to vote on its own leaving
  /// What a founder puts into the empty catalogue before anything else: its cluster with the
  /// feature flags, and itself. Queues are made as the flags say.
  std::vector<metadata::Command> introduction;
  replica::Transport* consensus{nullptr};  ///< null = alone
  replica::Transport* metadata{nullptr};
  replica::Transport* queues{nullptr};
  std::function<bool(std::uint64_t member)> in_maintenance;  ///< another one; may be empty
  std::function<bool(std::uint64_t member)> disc_stalls;     ///< the same
  std::function<bool(std::uint64_t member)> stops;           ///< the same
  std::function<bool(std::uint64_t member)> is_cut;          ///< the same; see partition_watch.h
  config::ProtectionSettings protection;  ///< whom it trusts, and what it refuses
  /// Of a limit that holds for the cluster (connection_counts.h): what the other nodes have.
  std::function<std::uint64_t(std::string_view kind, std::string_view name)> used_elsewhere;
};

}  // namespace warren::server
