#pragma once
// Frees the name of a temporary queue whose node is down, so that its client can continue on
// another node. Owner: the broker's thread.

#include <functional>

#include "base/result.h"
#include "cluster/metadata/types.h"

namespace warren::broker {

class Broker;

/// Returns the queue that the declaration `wanted` replaces, or null. That is a non-durable
/// auto-delete queue of the same name on a node that counts as down. An exclusive queue is never
/// replaced, because applications use it as a lock.
const metadata::QueueDef* find_stranded_queue(Broker& broker, const metadata::QueueDef& wanted);

/// Deletes that queue, unless its node returns first. Errors: those of a change without a majority.
void delete_stranded_queue(Broker& broker, const metadata::QueueDef& wanted,
                           std::function<void(Result<void>)> done);

}  // namespace warren::broker
