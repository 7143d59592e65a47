#include "base/net/listening_socket.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <memory>
#include <system_error>

#include "base/net/socket_address.h"

namespace warren::net {

namespace {

Result<ListeningSocket> listen_on_address(const std::string& address, std::uint16_t port,
                                          int backlog) {
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (::getaddrinfo(address.c_str(), std::to_string(port).c_str(), &hints, &found) != 0)
    return make_error(Errc::invalid_argument, "'" + address + "' is not an IP address");
  const std::shared_ptr<addrinfo> owner(found, ::freeaddrinfo);
  const int fd = ::socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  const int on = 1, off = 0;
  sockaddr_storage bound{};
  socklen_t size = sizeof bound;
  if (fd >= 0 && ::setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) == 0 &&
      (found->ai_family != AF_INET6 ||
       ::setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off) == 0) &&
      ::bind(fd, found->ai_addr, found->ai_addrlen) == 0 && ::listen(fd, backlog) == 0 &&
      ::getsockname(fd, reinterpret_cast<sockaddr*>(&bound), &size) == 0)
    return ListeningSocket{fd, port_of(bound)};
  const int error = errno;
  if (fd >= 0) ::close(fd);
  return make_error(error == EADDRINUSE ? Errc::already_exists : Errc::io,
                    std::generic_category().message(error));
}

}  // namespace

Result<ListeningSocket> listen_on(const std::string& address, std::uint16_t port, int backlog) {
  if (!address.empty() && address != "::") return listen_on_address(address, port, backlog);
  auto both = listen_on_address("::", port, backlog);
  if (both || both.error().code == Errc::already_exists) return both;
  return listen_on_address("0.0.0.0", port, backlog);
}

bool accept_some(int listening_fd, const std::function<bool(int fd)>& take) {
  constexpr int kAtOnce = 8, kOn = 1;
  for (int i = 0; i < kAtOnce; ++i) {
    const int fd = ::accept4(listening_fd, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (fd < 0) return errno == EAGAIN || errno == EINTR || errno == ECONNABORTED;
    ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &kOn, sizeof kOn);
    if (!take(fd)) return false;
  }
  return true;
}

namespace {

tcp_info tcp_info_of(int fd) {
  tcp_info info{};
  socklen_t size = sizeof info;
  return ::getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) == 0 ? info : tcp_info{};
}

}  // namespace

std::uint32_t ms_since_last_data(int fd) { return tcp_info_of(fd).tcpi_last_data_recv; }

std::uint32_t ms_since_last_send(int fd) { return tcp_info_of(fd).tcpi_last_data_sent; }

}  // namespace warren::net
