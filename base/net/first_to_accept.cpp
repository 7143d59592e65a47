#include "base/net/first_to_accept.h"

#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <string>
#include <utility>

namespace warren::net {
namespace {

/// Returns -1 if the connection fails at once.
int begin_connection(const Endpoint& to) {
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  addrinfo* found = nullptr;
  if (::getaddrinfo(to.address.c_str(), std::to_string(to.port).c_str(), &hints, &found) != 0)
    return -1;
  int fd = ::socket(found->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd >= 0 && ::connect(fd, found->ai_addr, found->ai_addrlen) != 0 && errno != EINPROGRESS)
    ::close(std::exchange(fd, -1));
  ::freeaddrinfo(found);
  return fd;
}

}  // namespace

std::optional<std::size_t> first_to_accept(const std::vector<Endpoint>& endpoints,
                                           std::chrono::steady_clock::time_point deadline) {
  std::vector<pollfd> tried;
  std::optional<std::size_t> first;
  while (!first && std::chrono::steady_clock::now() < deadline) {
    if (tried.size() < endpoints.size()) {
      tried.push_back({begin_connection(endpoints[tried.size()]), POLLOUT, 0});
      if (tried.back().fd < 0) continue;
    }
    if (std::ranges::all_of(tried, [](const pollfd& each) { return each.fd < 0; })) break;
    if (::poll(tried.data(), tried.size(), static_cast<int>(kHeadStart.count())) <= 0) continue;
    for (std::size_t i = 0; i < tried.size() && !first; ++i) {
      if (tried[i].revents == POLLOUT) first = i;
      if (tried[i].revents != 0) ::close(std::exchange(tried[i].fd, -1));
    }
  }
  for (const pollfd& each : tried)
    if (each.fd >= 0) ::close(each.fd);
  return first;
}

}  // namespace warren::net
