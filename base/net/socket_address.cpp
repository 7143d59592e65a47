#include "base/net/socket_address.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include <array>

namespace warren::net {

std::uint16_t port_of(const sockaddr_storage& address) {
  return ntohs(address.ss_family == AF_INET6
                   ? reinterpret_cast<const sockaddr_in6&>(address).sin6_port
                   : reinterpret_cast<const sockaddr_in&>(address).sin_port);
}

std::string host_of(const sockaddr_storage& address) {
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (address.ss_family == AF_INET) {
    ::inet_ntop(AF_INET, &reinterpret_cast<const sockaddr_in&>(address).sin_addr, text.data(),
                text.size());
    return text.data();
  }
  const in6_addr& host = reinterpret_cast<const sockaddr_in6&>(address).sin6_addr;
  const bool mapped = IN6_IS_ADDR_V4MAPPED(&host) != 0;
  ::inet_ntop(mapped ? AF_INET : AF_INET6, mapped ? &host.s6_addr[12] : &host.s6_addr[0],
              text.data(), text.size());
  return text.data();
}

}  // namespace warren::net
