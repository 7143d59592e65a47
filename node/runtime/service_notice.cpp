#include "node/runtime/service_notice.h"

#include <fmt/format.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <chrono>
#include <cstddef>
#include <cstdlib>
#include <cstring>

namespace warren::server {

ServiceNotice ServiceNotice::from_environment() {
  const char* socket = std::getenv("NOTIFY_SOCKET");
  ServiceNotice notice(socket == nullptr ? "" : socket);
  ::unsetenv("NOTIFY_SOCKET");
  return notice;
}

void ServiceNotice::starting(const std::string& status, int seconds) const {
  send(fmt::format("STATUS={}\nEXTEND_TIMEOUT_USEC={}000000\n", status, seconds));
}

void ServiceNotice::ready() const {
  send(fmt::format("READY=1\nSTATUS=Clients can connect\nMAINPID={}\n", ::getpid()));
}

void ServiceNotice::stopping() const { send("STOPPING=1\nSTATUS=Stopping\n"); }

const ServiceNotice& service_notice() {
  static const ServiceNotice notice = ServiceNotice::from_environment();
  return notice;
}

void StartNotice::go_on() {
  constexpr std::chrono::seconds kAgain{60};
  constexpr int kPatienceS = 600;
  if (ended_ || !service_notice().wanted()) return;
  service_notice().starting("Starting: reading data or waiting for other nodes", kPatienceS);
  timer_.expires_after(kAgain);
  timer_.async_wait([self = shared_from_this()](boost::system::error_code ec) {
    if (!ec) self->go_on();
  });
}

void StartNotice::end() {
  ended_ = true;
  timer_.cancel();
}

void ServiceNotice::send(const std::string& lines) const {
  sockaddr_un address{};
  if (socket_.empty() || socket_.size() >= sizeof address.sun_path) return;
  address.sun_family = AF_UNIX;
  std::memcpy(address.sun_path, socket_.data(), socket_.size());
  if (socket_.front() == '@') address.sun_path[0] = '\0';
  const int fd = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (fd < 0) return;
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + socket_.size());
  (void)::sendto(fd, lines.data(), lines.size(), MSG_NOSIGNAL,
                 reinterpret_cast<const sockaddr*>(&address), size);
  ::close(fd);
}

}  // namespace warren::server
