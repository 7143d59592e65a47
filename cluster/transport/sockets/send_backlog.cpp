#include "cluster/transport/sockets/send_backlog.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <charconv>
#include <filesystem>
#include <system_error>

#include "base/net/socket_address.h"

namespace warren::transport {

void send_promptly(int fd) {
  constexpr int kOn = 1, kUnansweredMs = 10'000;
  ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &kOn, sizeof kOn);
  ::setsockopt(fd, IPPROTO_TCP, TCP_USER_TIMEOUT, &kUnansweredMs, sizeof kUnansweredMs);
}

void hold_back(int fd, int bytes) {
  ::setsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &bytes, sizeof bytes);
}

// gRPC gives no access to its connections, so they are found among the open files.
void shorten_backlog(const std::string& address, std::uint16_t port) {
  std::error_code none;
  for (auto at = std::filesystem::directory_iterator("/proc/self/fd", none);
       !none && at != std::filesystem::directory_iterator(); at.increment(none)) {
    const std::string name = at->path().filename();
    int fd = -1;
    std::from_chars(name.data(), name.data() + name.size(), fd);
    sockaddr_storage peer{};
    socklen_t size = sizeof peer;
    if (::getpeername(fd, reinterpret_cast<sockaddr*>(&peer), &size) != 0) continue;
    if (peer.ss_family != AF_INET && peer.ss_family != AF_INET6) continue;
    if (net::port_of(peer) == port && net::host_of(peer) == address)
      hold_back(fd, kSendBacklogBytes);
  }
}

}  // namespace warren::transport
