#include "cluster/transport/peers/redial_pace.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <boost/asio/ip/tcp.hpp>
#include <cerrno>
#include <utility>

namespace warren::transport {

namespace {

/// Returns 0 if the socket has connected, EINPROGRESS, or the error.
int probe_outcome(int descriptor) {
  pollfd wanted{descriptor, POLLOUT, 0};
  if (::poll(&wanted, 1, 0) <= 0) return EINPROGRESS;
  int error = 0;
  socklen_t size = sizeof error;
  return ::getsockopt(descriptor, SOL_SOCKET, SO_ERROR, &error, &size) == 0 ? error : errno;
}

}  // namespace

void RedialPace::reset() {
  pause_ms_ = 0;
  absent_since_.reset();
  refused_at_.reset();
  probed_.clear();
  close_probes();
}

Millis RedialPace::next_pause(Millis now, Millis shortest, Millis longest, Endpoints endpoints) {
  constexpr Millis kTicksWithinMs = 2'000;  // A node gives no ticks until its broker has started.
  if (!absent_since_) absent_since_ = now;
  const bool is_rare =
      now - *absent_since_ >= kLongAbsenceMs && ticked_at_ && now - *ticked_at_ < kTicksWithinMs;
  close_probes();
  probed_ = is_rare ? std::move(endpoints) : Endpoints();
  pause_ms_ = std::min(longest, std::max(shortest, pause_ms_ * 2));
  return probed_.empty() ? pause_ms_ : kRarePauseMs;
}

bool RedialPace::tick(Millis now) {
  ticked_at_ = now;
  bool is_open = false, is_refused = false;
  std::erase_if(probes_, [&](int descriptor) {
    const int outcome = probe_outcome(descriptor);
    if (outcome == EINPROGRESS) return false;
    is_open = is_open || outcome == 0;
    is_refused = is_refused || outcome == ECONNREFUSED;
    ::close(descriptor);
    return true;
  });
  if (is_open) {
    // A stranger may have the port, so the pauses do not begin with the shortest one.
    absent_since_.reset();
    probed_.clear();
    close_probes();
    return true;
  }
  if (!probed_.empty() && now >= probe_at_) {
    probe_at_ = now + kProbeIntervalMs;
    open_probes();
  }
  if (!is_refused) return false;
  // The host has come within reach, and only a dial can find that the process has ended.
  const std::optional<Millis> before = std::exchange(refused_at_, now);
  return !before || now - *before >= kLongAbsenceMs;
}

/// The former probes are given up, because the kernel repeats their packets ever more rarely.
void RedialPace::open_probes() {
  close_probes();
  for (const net::Endpoint& endpoint : probed_) {
    boost::system::error_code malformed;
    const boost::asio::ip::tcp::endpoint target(
        boost::asio::ip::make_address(endpoint.address, malformed), endpoint.port);
    if (malformed) continue;
    const int descriptor =
        ::socket(target.protocol().family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (descriptor < 0) continue;
    // A probe ends with a reset, so that it cannot be taken for a lifeline that closes in order.
    const linger at_once{1, 0};
    ::setsockopt(descriptor, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
    if (::connect(descriptor, target.data(), static_cast<socklen_t>(target.size())) == 0 ||
        errno == EINPROGRESS)
      probes_.push_back(descriptor);
    else
      ::close(descriptor);
  }
}

void RedialPace::close_probes() {
  for (const int descriptor : std::exchange(probes_, {})) ::close(descriptor);
}

}  // namespace warren::transport
