// The notices to the service manager, over a socket with a path and over an abstract one.

#include "node/runtime/service_notice.h"

#include <fmt/format.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstddef>
#include <cstdlib>
#include <cstring>

namespace warren::server {
namespace {

/// The manager's end.
class Manager {
 public:
  explicit Manager(const std::string& name)
      : fd_(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    std::memcpy(address.sun_path, name.data(), name.size());
    if (name.front() == '@') address.sun_path[0] = '\0';
    const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + name.size());
    EXPECT_EQ(::bind(fd_, reinterpret_cast<const sockaddr*>(&address), size), 0)
        << std::strerror(errno);
  }
  ~Manager() { ::close(fd_); }
  Manager(const Manager&) = delete;
  Manager& operator=(const Manager&) = delete;
  std::string heard() const {
    char text[512];
    const ssize_t got = ::recv(fd_, text, sizeof text, 0);
    return got < 0 ? "" : std::string(text, static_cast<std::size_t>(got));
  }

 private:
  int fd_;
};

TEST(ServiceNoticeTest, TheManagerHearsEachStep) {
  const std::string path = fmt::format("{}/notify.{}", testing::TempDir(), ::getpid());
  for (const std::string& name : {path, fmt::format("@warren-test-{}", ::getpid())}) {
    const Manager manager(name);
    ::setenv("NOTIFY_SOCKET", name.c_str(), 1);
    const auto notice = ServiceNotice::from_environment();
    EXPECT_EQ(std::getenv("NOTIFY_SOCKET"), nullptr) << "hooks must not speak for the node";
    EXPECT_TRUE(notice.wanted());
    notice.starting("reading", 30);
    EXPECT_EQ(manager.heard(), "STATUS=reading\nEXTEND_TIMEOUT_USEC=30000000\n");
    notice.ready();
    EXPECT_EQ(manager.heard(),
              fmt::format("READY=1\nSTATUS=Clients can connect\nMAINPID={}\n", ::getpid()));
    notice.stopping();
    EXPECT_EQ(manager.heard(), "STOPPING=1\nSTATUS=Stopping\n");
  }
  ::unlink(path.c_str());
}

TEST(ServiceNoticeTest, WithoutAManagerNothingHappens) {
  ::unsetenv("NOTIFY_SOCKET");
  const auto notice = ServiceNotice::from_environment();
  EXPECT_FALSE(notice.wanted());
  notice.ready();
  ServiceNotice("/nonexistent/socket").ready();
  ServiceNotice(std::string(300, 'x')).ready();
}

}  // namespace
}  // namespace warren::server
