#pragma once
// Carries messages that an operator has taken from a queue to another queue.

#include <functional>
#include <memory>
#include <vector>

#include "node/control/messages/arrival.h"
#include "node/queues/queue/queue.h"

namespace warren::server {

struct TakenMessage {
  broker::Position position;
  BlockRef record;  ///< for the target
};

/// Whether messages leave the source and reach the target in one commit.
bool moves_atomically(broker::Broker& broker, const metadata::QueueDef& source,
                      const metadata::QueueDef& target);

/// The caller settles the messages after `done`, which must keep `shell` alive. Returns the batch
/// of a publish, and null for a commit. Requires: the app runs; `holder` holds the messages; there
/// is only one unless moves_atomically(). `forbids_drops` is that of PublisherTraits.
broker::PublishBatchRef send_taken(WorkShell& shell, const std::shared_ptr<broker::Queue>& source,
                                   broker::HolderId holder, broker::QueueEndpoint& target,
                                   std::vector<TakenMessage> messages, ArrivalCheck::Done done,
                                   bool forbids_drops);

}  // namespace warren::server
