#pragma once
// Plans the alteration of a queue, and carries it out. Any node may do so.

#include <functional>
#include <optional>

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

/// Whether this node cannot know that its catalogue is current.
bool is_cut_off_from_alterations(Broker& broker);

/// Asks the queue's leader. `done` gets nothing if no leader answers.
void ask_occupancy(Broker& broker, metadata::QueueUid uid,
                   std::function<void(std::optional<QueueOccupancy>)> done);

/// Calls `done` once, possibly before it returns. With the verdict `allowed`, all nodes have
/// applied the change, unless it is a dry run. Changes of many queues may be under way together.
/// Errors: not_found; conflict, if the queue was altered meanwhile; those of a metadata change.
void alter_queue(Broker& broker, metadata::QueueUid uid, const Alteration& request,
                 const Actor& actor, std::function<void(Result<AlterationPlan>)> done);

}  // namespace warren::broker
