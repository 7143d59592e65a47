#pragma once
// The steps of a deletion on the client's own node, wherever the queue is served.

#include <functional>
#include <memory>

#include "node/broker/deletion/queue_deleter.h"

namespace warren::broker {

/// Whether the queue has a dead-letter exchange, so that its deletion may take a while.
bool may_await_letters(Broker& broker, metadata::QueueUid uid);

/// The number of messages is not exact if a queue that may owe some has not answered.
struct DeletionWithDebts : QueueDeletion {
  using Done = std::function<void(const DeletionWithDebts&)>;

  bool found_none{false};  ///< The queue itself was empty, and no answer has named a debt.
};

/// Deletes a queue for a client. The messages that other queues owe it count as its own, and the
/// answer waits for those that it owes.
void delete_with_debts(Broker& broker, const std::shared_ptr<QueueEndpoint>& queue,
                       const DeleteIf& condition, DeletionWithDebts::Done done);

/// Has the node that serves the queue check the condition and delete it. This node proposes a
/// deletion that needs neither a check nor a seal, and one that the other node cannot carry out.
void begin_deletion(Broker& broker, const std::shared_ptr<QueueEndpoint>& queue,
                    const DeleteIf& condition, QueueDeleter::Done done);

}  // namespace warren::broker
