#include "cluster/transport/sockets/send_backlog.h"

#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/net/socket_address.h"

namespace warren::transport {
namespace {

/// A connection over loopback, with both its ends in this process.
struct Pair {
  explicit Pair(int listener) : out(::socket(AF_INET, SOCK_STREAM, 0)) {
    socklen_t size = sizeof there;
    ::getsockname(listener, reinterpret_cast<sockaddr*>(&there), &size);
    connected = ::connect(out, reinterpret_cast<const sockaddr*>(&there), size) == 0;
    in = ::accept(listener, nullptr, nullptr);
  }
  ~Pair() {
    ::close(out);
    ::close(in);
  }
  int out, in{-1};
  sockaddr_storage there{};
  bool connected{false};
};

int listener_on_loopback() {
  const int fd = ::socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  if (::bind(fd, reinterpret_cast<const sockaddr*>(&address), sizeof address) == 0) ::listen(fd, 4);
  return fd;
}

unsigned backlog_of(int fd) {
  unsigned value = 0;
  socklen_t size = sizeof value;
  EXPECT_EQ(::getsockopt(fd, IPPROTO_TCP, TCP_NOTSENT_LOWAT, &value, &size), 0);
  return value;
}

TEST(SendBacklog, OnlyConnectionsToThatPeerAreShort) {
  const int one = listener_on_loopback(), other = listener_on_loopback();
  {
    const Pair peer(one), somebody(other);
    ASSERT_TRUE(peer.connected && somebody.connected);
    shorten_backlog(net::host_of(peer.there), net::port_of(peer.there));
    EXPECT_EQ(backlog_of(peer.out), static_cast<unsigned>(kSendBacklogBytes));
    EXPECT_EQ(backlog_of(peer.in), 0U) << "the other end is not ours to change";
    EXPECT_EQ(backlog_of(somebody.out), 0U);
  }
  ::close(one);
  ::close(other);
}

}  // namespace
}  // namespace warren::transport
