#pragma once
// Brings the stored data of any earlier release to the state on which all other code relies. A node
// runs both steps at every start, and may be killed at any point of them. Pure.

#include <cstdint>
#include <functional>
#include <memory>
#include <vector>

#include "base/log.h"
#include "cluster/metadata/catalogue.h"
#include "cluster/replica/replica_node.h"
#include "storage/api/store.h"

namespace warren::upgrade {

/// The data of a starting node, whose catalogue is up to date and whose queues do not run yet.
struct StoredData {
  const metadata::Catalogue& catalogue;
  storage::Store& store;
  Logger& log;
  raft::NodeId self;
  bool is_ram_node{false};
};

/// The first step. The commands enable the retired feature flags, and give Raft groups to the
/// durable queues in this node's journal. The list is empty if nothing is left to do.
std::vector<metadata::Command> catalogue_commands(
    const StoredData& data,
    const std::function<std::uint32_t(const metadata::QueueDef&)>& wanted_copies);

/// The second step, after those commands are applied. It converts the logs of such queues, and
/// opens their groups. Errors: corruption, io.
Result<void> adopt_logs(
    const StoredData& data, replica::ReplicaNode& replica,
    const std::function<std::unique_ptr<replica::StateMachine>(storage::GroupUid)>& make_machine);

}  // namespace warren::upgrade
