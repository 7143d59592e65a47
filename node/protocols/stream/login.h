#pragma once
// The frames of the opening sequence that do not depend on the connection's state.

#include "node/access/sasl.h"
#include "node/broker/broker.h"
#include "node/protocols/stream/context.h"

namespace warren::stream_protocol {

access::SaslContext sasl_context_of(const broker::Client& client);

FrameWriter server_properties(const broker::Broker& broker, std::uint32_t correlation);
FrameWriter sasl_mechanisms(const broker::Client& client, std::uint32_t correlation);
FrameWriter opened(const broker::StreamAddress& address, std::uint32_t correlation);
FrameWriter command_versions(std::uint32_t correlation);

}  // namespace warren::stream_protocol
