#pragma once
// A message as JSON, for those who look into a queue. Pure.

#include <boost/json.hpp>
#include <string_view>

#include "node/queues/queue/queue_api.h"

namespace warren::server {

/// Encoded properties under the names that RabbitMQ's API gives them.
boost::json::object properties_json(std::string_view wire);

/// Of a payload what is shown: `most` bytes from `from` on.
struct PayloadPart {
  std::size_t from{0}, most{0};
};
/// Everything about a message but its place. Text is cut between characters; what is no UTF-8 comes
/// as base64.
boost::json::object message_row(const broker::MessageView& message, const PayloadPart& part);

/// Whether routing key, properties or the first 64 KiB of the body hold `word`, which is in small
/// letters; an empty one is everywhere.
bool message_has(const broker::MessageView& message, std::string_view word);

}  // namespace warren::server
