#pragma once
// The protocols that this node speaks with clients. A new protocol gets its row here.

#include <vector>

#include "node/app/app_identity.h"
#include "node/config/protocol_settings.h"
#include "node/net/client_protocol.h"

namespace warren::server {

/// Without the settings of the plugins, only AMQP over TCP is served. Requires: the arguments
/// outlive the result. An AMQP connection uses the settings that are in force when it opens.
std::vector<ClientProtocol> client_protocols(broker::Broker& broker,
                                             const config::Settings& settings,
                                             const AppIdentity& identity);
broker::MakeProtocol amqp091_protocol(broker::Broker& broker, const config::Settings& settings);

}  // namespace warren::server
