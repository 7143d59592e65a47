#pragma once
// A deletion that the client's own node proposes, wherever the queue is served.

#include <functional>
#include <memory>

#include "node/broker/deletion/queue_deleter.h"

namespace warren::broker {

/// Whether the queue has a dead-letter exchange, so that its deletion may take a while.
bool may_await_letters(Broker& broker, metadata::QueueUid uid);

/// Waits for the debts of a queue at the node that serves it. If the wait `precedes_deletion`, its
/// value says whether that must leave a remainder. Errors: home_down (the queue has moved).
void await_letters(Broker& broker, const metadata::QueueDef& def, bool precedes_deletion,
                   std::function<void(Asked<bool>)> done);

/// Asks for the queue's depth, waits for its dead letters, and proposes the deletion. The condition
/// is not checked at the moment of the deletion, so a caller passes one only if the queue's node
/// has no session with this one.
void propose_deletion(Broker& broker, const std::shared_ptr<QueueEndpoint>& queue,
                      const DeleteIf& condition, QueueDeleter::Done done);

}  // namespace warren::broker
