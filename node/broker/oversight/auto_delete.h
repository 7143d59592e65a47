#pragma once
// Keeps an auto-delete queue whose last consumer the broker has cancelled. Its clients have not
// left it, so it then lasts like a queue that has never had a consumer.

#include "node/broker/broker.h"

namespace warren::broker {

/// Call when the broker cancels the consumer of this holder, before that consumer unsubscribes.
void report_broker_cancel(Broker& broker, QueueEndpoint& queue, HolderId holder);

/// A queue that is out of service cannot log the loss of its consumers, and a restart may be what
/// retries it. The metadata therefore has a record of it until its next leader has logged that.
/// Call periodically, and before a retry.
void review_halted_auto_delete_queues(Broker& broker);

}  // namespace warren::broker
