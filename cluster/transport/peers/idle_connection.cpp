#include "cluster/transport/peers/idle_connection.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <unistd.h>

namespace warren::transport {

IdleConnection::IdleConnection(const std::string& address, std::uint16_t port) {
  boost::system::error_code malformed;
  target_ = {boost::asio::ip::make_address(address, malformed), port};
  if (malformed) return;
  boost::asio::ip::tcp::endpoint source(target_.protocol(), 0);
  auto size = static_cast<socklen_t>(source.size());
  descriptor_ = ::socket(source.protocol().family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (descriptor_ >= 0 && ::bind(descriptor_, source.data(), size) == 0 &&
      ::getsockname(descriptor_, source.data(), &size) == 0)
    source_port_ = source.port();
}

IdleConnection::~IdleConnection() {
  if (descriptor_ >= 0) ::close(descriptor_);
}

void IdleConnection::connect() const {
  if (source_port_ == 0) return;
  // Stateful firewalls forget a connection without packets.
  constexpr int kOn = 1, kProbeAfterSeconds = 60;
  ::setsockopt(descriptor_, SOL_SOCKET, SO_KEEPALIVE, &kOn, sizeof kOn);
  ::setsockopt(descriptor_, IPPROTO_TCP, TCP_KEEPIDLE, &kProbeAfterSeconds,
               sizeof kProbeAfterSeconds);
  (void)::connect(descriptor_, target_.data(), static_cast<socklen_t>(target_.size()));
}

}  // namespace warren::transport
