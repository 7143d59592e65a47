#pragma once
// Carries messages that an operator has taken from a queue to another queue.

#include <functional>
#include <memory>
#include <vector>

#include "node/control/admin.h"
#include "node/control/messages/arrival.h"
#include "node/queues/queue/queue.h"

namespace warren::server {

struct TakenMessage {
  broker::Position position;
  BlockRef record;  ///< for the target
};

/// Whether messages leave the source and reach the target in one commit.
bool moves_atomically(const AdminCall& call, const metadata::QueueDef& source,
                      const metadata::QueueDef& target);

/// The caller settles the messages after `done`, which must keep `call` alive. Returns the batch of
/// a publish, and null for a commit. Requires: `holder` holds the messages; there is only one
/// unless moves_atomically().
broker::PublishBatchRef send_taken(const AdminCall& call,
                                   const std::shared_ptr<broker::Queue>& source,
                                   broker::HolderId holder, broker::QueueEndpoint& target,
                                   std::vector<TakenMessage> messages, ArrivalCheck::Done done);

}  // namespace warren::server
