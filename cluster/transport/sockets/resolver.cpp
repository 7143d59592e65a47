#include "cluster/transport/sockets/resolver.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <ifaddrs.h>
#include <netdb.h>

namespace warren::transport {

bool is_own_address(const std::string& address) {
  ifaddrs* list = nullptr;
  if (::getifaddrs(&list) != 0) return false;
  bool own = address.starts_with("127.");
  for (const ifaddrs* at = list; at != nullptr && !own; at = at->ifa_next) {
    if (at->ifa_addr == nullptr) continue;
    char text[INET6_ADDRSTRLEN] = {};
    const int family = at->ifa_addr->sa_family;
    if (family != AF_INET && family != AF_INET6) continue;
    const void* raw =
        family == AF_INET
            ? static_cast<const void*>(&reinterpret_cast<sockaddr_in*>(at->ifa_addr)->sin_addr)
            : &reinterpret_cast<sockaddr_in6*>(at->ifa_addr)->sin6_addr;
    own = ::inet_ntop(family, raw, text, sizeof text) != nullptr && address == text;
  }
  ::freeifaddrs(list);
  return own;
}

Result<std::string> name_of_address(const std::string& address) {
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST;
  addrinfo* found = nullptr;
  if (::getaddrinfo(address.c_str(), nullptr, &hints, &found) != 0)
    return make_error(Errc::not_found, address + " is no IP address");
  char name[NI_MAXHOST] = {};
  const int failed = ::getnameinfo(found->ai_addr, found->ai_addrlen, name, sizeof name, nullptr, 0, NI_NAMEREQD);
  ::freeaddrinfo(found);
  if (failed != 0)
    return make_error(Errc::not_found,
                      fmt::format("address {} leads back to no name: {}", address, ::gai_strerror(failed)));
  return std::string(name);
}

}  // namespace warren::transport
