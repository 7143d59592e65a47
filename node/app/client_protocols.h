#pragma once
// The protocols that this node speaks with clients. A new protocol gets its row here.

#include <vector>

#include "node/net/client_protocol.h"

namespace warren::server {

/// Requires: both arguments outlive the result. A connection uses the settings that are in force
/// when it opens.
std::vector<ClientProtocol> client_protocols(broker::Broker& broker,
                                             const config::Settings& settings);
broker::MakeProtocol amqp091_protocol(broker::Broker& broker, const config::Settings& settings);

}  // namespace warren::server
