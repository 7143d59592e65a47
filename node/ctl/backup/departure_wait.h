#pragma once
// The last step of a restore: it waits until the restored messages that expire, are dropped or are
// due have reached their next queues. Those queues protect their live messages only until then.

#include <set>
#include <vector>

#include "node/backup/saved_queue.h"
#include "node/ctl/backup/cluster_catalogue.h"

namespace warren::ctl {

/// Returns those of the `senders` whose messages have stopped moving for another reason than a full
/// queue. Errors: conflict (a full queue refuses them), those of a durable sender that does not
/// answer, and those of the link.
Result<std::vector<backup::QueueName>> await_departures(ClusterLink& link,
                                                        const ClusterCatalogue& catalogue,
                                                        const std::set<backup::QueueName>& senders);

}  // namespace warren::ctl
