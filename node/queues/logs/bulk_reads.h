#pragma once
// Serves the reads of a stream, which asks for many neighbouring entries at a time. Pure.

#include <cstddef>
#include <memory>
#include <vector>

#include "node/queues/logs/turns.h"
#include "node/queues/queue/served_queue.h"

namespace warren::replica {
class ReplicaNode;
}

namespace warren::queue_logs {

/// Reads those of `reads` that the store can give together, posts them to the queue and returns
/// their size. The other entries stay in `reads`.
std::size_t read_in_bulk(const replica::ReplicaNode& replica, metadata::QueueUid uid,
                         std::vector<broker::LogIndex>& reads, const Turns& turns,
                         const std::weak_ptr<broker::ServedQueue>& queue);

}  // namespace warren::queue_logs
