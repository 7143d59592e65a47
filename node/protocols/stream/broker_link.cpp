#include "node/protocols/stream/broker_link.h"

#include <utility>

#include "node/broker/broker.h"

namespace warren::stream_protocol {

bool is_readable_stream(const metadata::QueueDef& def) {
  return def.type == metadata::QueueType::stream && def.moves();
}

StreamLink link_to(broker::Broker& broker, std::shared_ptr<broker::QueueEndpoint> stream) {
  const auto later = [&broker](std::function<void()> work) {
    broker.env().in_slices("stream", [work = std::move(work)] {
      work();
      return false;
    });
  };
  return {std::move(stream), &broker.env(), [&broker] { return broker.next_holder(); }, later};
}

}  // namespace warren::stream_protocol
