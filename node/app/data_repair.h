#pragma once
// A node's handling of damaged data: the scrub of its store, the repair of copies from other
// nodes, and the last resort for queues. It also bounds the disc space that filling and awaiting
// copies takes. Owner: MetadataGroup, on the loop's thread.

#include <string>

#include "base/scheduler.h"
#include "cluster/metadata/owner.h"
#include "cluster/replica/body_exchange.h"
#include "cluster/replica/copy_repair.h"
#include "cluster/replica/log_budget.h"
#include "node/app/large_digests.h"
#include "node/queues/logs/queue_repair.h"

namespace warren::server {

class DataRepair {
 public:
  /// Requires: `replica` has not loaded its groups yet. All references outlive this object.
  DataRepair(replica::ReplicaNode& replica, storage::Store& store, metadata::CatalogueOwner& owner,
             Scheduler& loop, Logger& log);

  /// Call after each turn of the replica node, and at least every second.
  void tick();

  /// Null on a RAM node.
  storage::Scrub* scrub() const { return scrub_; }
  replica::LogBudget& log_budget() { return log_budget_; }
  replica::CopyRepair& copies() { return copies_; }
  queue_logs::QueueRepair& queues() { return queues_; }
  LargeDigests& large_digests() { return large_digests_; }
  /// "queue 'q' in vhost '/'", or as much as is known.
  std::string name_of(storage::GroupUid uid) const;
  /// Whether the metadata's checkpoint is in a damaged block. The node then keeps running from
  /// memory.
  bool has_lost_metadata() const;

 private:
  replica::CopyRepair::Links copy_links() const;

  replica::ReplicaNode& replica_;
  metadata::CatalogueOwner& owner_;
  storage::Store& store_;
  storage::Scrub* const scrub_;
  replica::LogBudget& log_budget_;
  replica::BodyExchange bodies_;
  replica::CopyRepair copies_;
  queue_logs::QueueRepair queues_;
  LargeDigests large_digests_{store_};
};

}  // namespace warren::server
