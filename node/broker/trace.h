#pragma once
// The firehose: copies of what is published and delivered in a traced virtual host.

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "node/queues/queue/queue_api.h"

namespace warren::broker {

class Broker;
struct VhostRuntime;

/// The client that published or received a message.
struct TracedClient {
  std::string_view connection, user;
  std::uint16_t channel{0};
};

void trace_publish(Broker& broker, VhostRuntime& vhost, const TracedClient& client,
                   MessageView message, const std::vector<std::string>& queues);
void trace_delivery(Broker& broker, VhostRuntime& vhost, const TracedClient& client,
                    const metadata::QueueDef& queue, const Delivery& delivery);

}  // namespace warren::broker
