#pragma once
// Converts a message to JSON for the commands that inspect a queue. Pure.

#include <boost/json.hpp>
#include <string_view>

#include "node/queues/queue/queue_api.h"

namespace warren::server {

/// Encoded properties under the names that RabbitMQ's API gives them.
boost::json::object properties_json(std::string_view wire);

/// The part of a payload that is shown: up to `most` bytes from offset `from`.
struct PayloadPart {
  std::size_t from{0}, most{0};
};
/// All fields of a message except its position. Text is cut at a character boundary, and a payload
/// that is not UTF-8 is given in base64.
boost::json::object message_row(const broker::MessageView& message, const PayloadPart& part);

}  // namespace warren::server
