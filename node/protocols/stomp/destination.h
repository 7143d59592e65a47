#pragma once
// The destinations of STOMP frames, and what they mean in terms of exchanges and queues. Pure.

#include <cstdint>
#include <string>
#include <string_view>

#include "node/protocols/stomp/refusal.h"
#include "node/wire/stomp/frame.h"

namespace warren::stomp {

inline constexpr std::string_view kTempQueuePrefix = "/temp-queue/";

struct Destination {
  enum class Kind : std::uint8_t { queue, existing_queue, reply_queue, temp_queue, exchange };
  Kind kind{Kind::queue};
  std::string exchange;  ///< empty for the default exchange; a topic has the topic exchange
  std::string key;       ///< the routing key, or the queue's name
};

/// Reads the header `destination`. A temporary queue is refused, because it is only for `reply-to`.
OrRefusal<Destination> destination_of(const Frame& frame, std::string_view topic_exchange);
/// The header `destination` of a message that was published with this exchange and key.
std::string destination_name(std::string_view exchange, std::string_view key,
                             std::string_view topic_exchange);
/// The header `reply-to` for the property of that name.
std::string reply_destination(std::string_view reply_to);
/// The name of the queue of a durable subscription. For a topic it is the name that RabbitMQ
/// chooses, so that the subscription finds its queue among imported definitions.
std::string durable_subscription_queue(std::string_view key, std::string_view id);

}  // namespace warren::stomp
