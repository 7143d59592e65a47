#include "node/perf/link.h"

#include <poll.h>

#include <cerrno>

namespace warren::perf {

void Link::flush() {
  if (!socket_.write_some(out_, out_at_)) fail("the broker closed a connection");
  if (out_at_ < unsent()) return;
  out_.erase(0, std::exchange(out_at_, 0));
}

void Link::receive() {
  const ssize_t n = socket_.receive(buffer_.data(), buffer_.size());
  if (n > 0)
    on_bytes({buffer_.data(), static_cast<std::size_t>(n)});
  else if (n == 0 || (errno != EAGAIN && errno != EINTR))
    fail("the broker closed a connection");
}

Result<void> Link::await(const std::function<bool()>& done) {
  constexpr int kAnswerMs = 70'000;
  while (!done()) {
    flush();
    if (!failure_.empty()) return make_error(Errc::unavailable, failure_);
    pollfd wanted{fd(), static_cast<short>(unsent() > 0 ? POLLIN | POLLOUT : POLLIN), 0};
    if (::poll(&wanted, 1, kAnswerMs) == 0) fail("the broker does not answer");
    receive();
  }
  return {};
}

}  // namespace warren::perf
