#pragma once
// WebSocket on the management port. The connection leaves the HTTP server, and becomes a client
// like one of any other port. Owner: the loop's thread.

#include <memory>
#include <string_view>

#include "base/net/socket.h"
#include "node/http/protocol/message.h"
#include "node/net/client_protocol.h"
#include "node/runtime/node.h"

namespace warren::http {

/// Errors: not_found; unavailable.
Result<std::shared_ptr<const server::ClientProtocol>> websocket_protocol(server::Node& node,
                                                                         const Request& request);

/// Takes the descriptor out of `socket`. Requires: websocket_protocol() has just given `protocol`.
void hand_over_websocket(server::Node& node, const Request& request,
                         std::shared_ptr<const server::ClientProtocol> protocol,
                         net::Socket& socket, std::unique_ptr<server::TlsFilter> tls,
                         std::string_view input);

}  // namespace warren::http
