#pragma once
// The fingerprint by which a queue with a deduplication window recognises a repeated publish.

#include "node/queues/queue/queue_api.h"

namespace warren::broker {

/// The headers that differ between the attempts of a publisher.
struct VaryingHeaders {
  bool of_stomp{false};    ///< `receipt` and `transaction`
  bool time_stamp{false};  ///< which the nodes add, together with the property `timestamp`
  bool node_stamp{false};
};

/// A hash of the message's exchange, routing key, properties and body. The log stores it, so it
/// must never change. The order of the headers does not matter. It is MessageKey() for a message
/// without a message id.
MessageKey publish_fingerprint(const MessageView& message, VaryingHeaders varying);

}  // namespace warren::broker
