#pragma once
// Writes the header and the annotations of an ordinary delivery without the general codec. Pure.

#include <string>

#include "node/message/message.h"
#include "node/message/properties.h"
#include "node/wire/amqp10/message/outgoing.h"

namespace warren::amqp10 {

/// Appends both sections if the only annotations are the exchange and the routing key, both short
/// and in ASCII, and the header has no time to live and no failures. Otherwise it appends nothing
/// and returns false.
/// Requires: the publisher sent no annotations.
/// Ensures: the bytes are those that a Writer gives.
bool append_plain_front(const broker::MessageView& message, const amqp::PropertiesScan& basic,
                        const DeliveryFacts& facts, std::string& out);

}  // namespace warren::amqp10
