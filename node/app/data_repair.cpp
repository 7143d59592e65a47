#include "node/app/data_repair.h"

#include <fmt/format.h>

#include <vector>

#include "cluster/transport/auth/crypto.h"
#include "node/app/metadata_group.h"
#include "storage/disc/disc_store.h"

namespace warren::server {

DataRepair::DataRepair(replica::ReplicaNode& replica, storage::Store& store,
                       metadata::CatalogueOwner& owner, Scheduler& loop, Logger& log)
    : replica_(replica),
      owner_(owner),
      store_(store),
      scrub_(storage::scrub_of(store)),
      log_budget_(replica::LogBudget::of(replica)),
      bodies_(replica, {transport::sha256}),
      copies_(replica, copy_links()),
      queues_({replica, copies_, loop, log, [&loop] { loop.want_turn(); }}) {}

replica::CopyRepair::Links DataRepair::copy_links() const {
  const auto holders = [this](storage::GroupUid uid) {
    std::vector<raft::NodeId> nodes;
    const auto* def = owner_.catalogue().find_queue(uid);
    if (def == nullptr) return nodes;
    for (const std::uint64_t member : def->replicas) nodes.emplace_back(member);
    for (const std::uint64_t member : def->leaving) nodes.emplace_back(member);
    return nodes;
  };
  return {scrub_, [](storage::GroupUid uid) { return uid != kMetadataGroup; }, holders,
          [this](storage::GroupUid uid) { return name_of(uid); }};
}

void DataRepair::tick() {
  log_budget_.enforce();
  bodies_.tick();
  copies_.tick();
  queues_.step();
}

std::string DataRepair::name_of(storage::GroupUid uid) const {
  if (uid == kMetadataGroup) return "the metadata";
  const auto* def = owner_.catalogue().find_queue(uid);
  return def == nullptr ? fmt::format("queue number {}", uid)
                        : fmt::format("queue '{}' in vhost '{}'", def->name, def->vhost);
}

bool DataRepair::has_lost_metadata() const { return copies_.counts().indispensable_rows_lost; }

}  // namespace warren::server
