#pragma once
// The fingerprint by which a queue with a deduplication window recognises a repeated publish.

#include "node/queues/queue/queue_api.h"

namespace warren::broker {

/// A hash of the message's exchange, routing key, properties and body. The log stores it, so it
/// must never change. It is MessageKey() for a message without a message id.
MessageKey publish_fingerprint(const MessageView& message);

}  // namespace warren::broker
