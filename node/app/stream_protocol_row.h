#pragma once
// The row of the stream protocol in the node's table of protocols.

#include "node/app/app_identity.h"
#include "node/net/client_protocol.h"

namespace warren::server {

/// Requires: the arguments outlive the result, and `identity` has the settings of the plugins.
ClientProtocol stream_protocol_row(broker::Broker& broker, const config::Settings& settings,
                                   const AppIdentity& identity);

}  // namespace warren::server
