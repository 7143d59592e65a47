#include "cluster/transport/peers/lifeline.h"

#include <fcntl.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstddef>
#include <utility>

namespace warren::transport {

void Lifeline::hold(int descriptor) {
  release();
  descriptor_ = ::fcntl(descriptor, F_DUPFD_CLOEXEC, 0);
}

void Lifeline::release() {
  if (descriptor_ >= 0) ::close(std::exchange(descriptor_, -1));
}

void Lifeline::discard_input() const {
  constexpr std::size_t kBytesAtOnce = 4U << 20U;
  // With MSG_TRUNC, TCP drops the bytes without copying them.
  if (descriptor_ >= 0) (void)::recv(descriptor_, nullptr, kBytesAtOnce, MSG_DONTWAIT | MSG_TRUNC);
}

void Lifeline::outlast_cut() const {
  constexpr int kSystemDefault = 0;
  if (descriptor_ >= 0)
    ::setsockopt(descriptor_, IPPROTO_TCP, TCP_USER_TIMEOUT, &kSystemDefault,
                 sizeof kSystemDefault);
}

/// A read cannot tell, because it also returns 0 once another read has reported a reset. After a
/// reset or a time-out, poll() adds POLLHUP.
bool Lifeline::is_closed_by_peer() const {
  pollfd asked{descriptor_, POLLRDHUP, 0};
  return ::poll(&asked, 1, 0) == 1 && asked.revents == POLLRDHUP;
}

}  // namespace warren::transport
