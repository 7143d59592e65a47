#pragma once
// Addresses of sockets as gRPC writes them. Private to cluster/transport.

#include <sys/socket.h>

#include <cstdint>
#include <string>

namespace warren::transport {

std::uint16_t port_of(const sockaddr_storage& address);

/// Without the zone of a link; an IPv4 address in IPv6's clothes is one of IPv4.
std::string host_of(const sockaddr_storage& address);

}  // namespace warren::transport
