#pragma once
// Addresses of sockets as gRPC writes them.

#include <sys/socket.h>

#include <cstdint>
#include <string>

namespace warren::net {

std::uint16_t port_of(const sockaddr_storage& address);

/// Returns the host without an IPv6 zone. An IPv4-mapped IPv6 address is returned as IPv4.
std::string host_of(const sockaddr_storage& address);

}  // namespace warren::net
