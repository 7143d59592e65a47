#pragma once
// A deletion that the client's own node proposes, wherever the queue is served.

#include <memory>

#include "node/broker/deletion/queue_deleter.h"

namespace warren::broker {

/// Whether the queue has a dead-letter exchange, so that its deletion may take a while.
bool may_await_letters(Broker& broker, metadata::QueueUid uid);

/// Asks for the queue's depth, waits for its dead letters, and proposes the deletion. The condition
/// is not checked at the moment of the deletion, so a caller passes one only if the queue's node
/// has a release that cannot check it.
void propose_deletion(Broker& broker, const std::shared_ptr<QueueEndpoint>& queue,
                      const DeleteIf& condition, QueueDeleter::Done done);

}  // namespace warren::broker
