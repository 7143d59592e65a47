#pragma once
// Gives the classes of access/ their way to a stream through this node's broker.

#include <memory>

#include "node/protocols/stream/access/stream_link.h"

namespace warren::broker {
class Broker;
}

namespace warren::stream_protocol {

/// False also for a stream of the first release, which is a plain queue without offsets.
bool is_readable_stream(const metadata::QueueDef& def);
/// Requires: is_readable_stream(stream->def()).
StreamLink link_to(broker::Broker& broker, std::shared_ptr<broker::QueueEndpoint> stream);

}  // namespace warren::stream_protocol
