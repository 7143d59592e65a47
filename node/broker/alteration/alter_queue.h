#pragma once
// Plans the alteration of a queue, and carries it out. Any node may do so.

#include <functional>

#include "base/audit.h"
#include "base/result.h"
#include "node/broker/alteration/planner.h"

namespace warren::broker {

class Broker;

/// Plans with the policies and the clock of this broker.
AlterationPlan plan_alteration(const Broker& broker, const metadata::QueueDef& queue,
                               const Alteration& request, QueueOccupancy occupancy = {});

/// What an alteration does that needs more than the rights to delete and declare the queue.
struct AlterationReach {
  bool redirects{false};  ///< messages go to a dead letter exchange, or to another one than before
  bool removes_copies{false};
};
AlterationReach reach_of_alteration(const Broker& broker, const metadata::QueueDef& queue,
                                    const Alteration& request);

/// Calls `done` once, possibly before it returns. With the verdict `allowed`, all nodes have
/// applied the change, unless it is a dry run. Changes of many queues may be under way together.
/// Errors: not_found; conflict, if the queue was altered meanwhile; those of a metadata change.
void alter_queue(Broker& broker, metadata::QueueUid uid, const Alteration& request,
                 const Actor& actor, std::function<void(Result<AlterationPlan>)> done);

}  // namespace warren::broker
