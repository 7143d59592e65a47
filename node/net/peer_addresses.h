#pragma once
// The addresses of a client, as its socket and its PROXY header give them.

#include <optional>

#include "base/net/socket.h"
#include "node/broker/client.h"
#include "node/net/proxy_header.h"

namespace warren::server {

/// Fills in the hosts and the ports of both ends, and whether the client is on this host.
broker::PeerInfo peer_addresses(const net::Socket& socket, const std::optional<ProxyHeader>& proxy);

}  // namespace warren::server
