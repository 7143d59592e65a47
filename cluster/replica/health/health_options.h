#pragma once
// The settings of a node's HealthMonitor, and the measurements that only its owner can take.

#include <functional>
#include <string>

#include "base/clock.h"
#include "base/defaults/replication.h"
#include "cluster/raft/types.h"

namespace warren::replica {

/// Each of the functions may be empty.
struct HealthOptions {
  /// The first quiet period of a demoted node. With 0, findings demote no node.
  Millis quiet_ms{defaults::kDemotionPeriodMs};
  /// The processor time that the event loop's thread has used. Without it, the node compares
  /// nothing with its peers, and notices only stalled syncs.
  std::function<Millis()> processor_ms{};
  /// The time that a read from the disc takes at present; 0 while nothing is read.
  std::function<Millis()> read_ms{};
  std::function<std::string(raft::NodeId)> name_of{};
};

}  // namespace warren::replica
