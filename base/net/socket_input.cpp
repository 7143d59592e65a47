#include "base/net/socket_input.h"

#include <sys/socket.h>

#include <algorithm>
#include <cerrno>
#include <system_error>

namespace warren::net {

std::size_t SocketInput::read(std::span<char> into) {
  const std::size_t wanted = std::min(into.size(), left_);
  if (wanted == 0) return 0;
  const ssize_t count = ::recv(descriptor_, into.data(), wanted, MSG_DONTWAIT);
  if (count == 0)
    end_ = make_error(Errc::unavailable, "its connection ended");
  else if (count < 0 && errno != EAGAIN)
    end_ = make_error(Errc::io, "socket error: " + std::generic_category().message(errno));
  const std::size_t size = count < 0 ? 0 : static_cast<std::size_t>(count);
  left_ = size == wanted ? left_ - size : 0;
  received_ += size;
  return size;
}

}  // namespace warren::net
