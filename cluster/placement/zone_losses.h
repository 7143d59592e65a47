#pragma once
// Tells whether the cluster would survive the loss of each zone, given the nodes that are down
// already. Each node counts the queues that it leads, and the asked node adds up the counts. Pure.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "cluster/metadata/types.h"
#include "cluster/raft/config.h"

namespace warren::placement {

/// Says whether a group survives the failure of these nodes.
using SurvivesWithout = std::function<bool(const std::vector<raft::NodeId>&)>;
/// The members of each zone, by the zone's name.
using Zones = std::map<std::string, std::vector<raft::NodeId>>;
/// For each zone, a number of queues.
using QueuesByZone = std::map<std::string, std::size_t>;

Zones zones_of(const std::map<std::uint64_t, metadata::MemberDef>& members);

/// The consequences of losing one zone.
struct ZoneLoss {
  std::string zone;
  bool metadata_survives{false};
  std::size_t queues_stopped{0};

  bool survived() const { return metadata_survives && queues_stopped == 0; }
};

/// `going_on` counts the durable queues that survive the loss of each zone. The rest of the
/// `durable` queues count as stopped, including those that no leader has counted.
std::vector<ZoneLoss> zone_losses(const Zones& zones, const SurvivesWithout& metadata,
                                  const QueuesByZone& going_on, std::size_t durable);

/// One sentence about all zones. It ends with `advice` if some loss is not survived.
std::string zone_summary(const std::vector<ZoneLoss>& losses, const std::string& advice);

}  // namespace warren::placement
