#include "base/net/blocking_socket.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <system_error>
#include <utility>

namespace warren::net {

namespace {

Error socket_error(int number) {
  return make_error(Errc::unavailable, std::generic_category().message(number));
}

/// The probes keep an idle connection open in firewalls, and end one that has been dropped.
void set_tcp_options(int fd) {
  const int on = 1, idle_seconds = 30, interval_seconds = 5, probes = 3;
  ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  ::setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_seconds, sizeof idle_seconds);
  ::setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval_seconds, sizeof interval_seconds);
  ::setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof probes);
  ::setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
}

}  // namespace

BlockingSocket::~BlockingSocket() {
  if (fd_ >= 0) ::close(fd_);
}

void BlockingSocket::set_time_limit(std::optional<std::int64_t> ms) {
  deadline_.reset();
  if (ms) deadline_ = Clock::now() + std::chrono::milliseconds(*ms);
}

Result<void> BlockingSocket::wait_for(short events) const {
  constexpr std::int64_t kLongestPollMs = 60'000;
  while (true) {
    const std::int64_t left_ms =
        deadline_ ? std::chrono::ceil<std::chrono::milliseconds>(*deadline_ - Clock::now()).count()
                  : kLongestPollMs;
    if (left_ms <= 0) return make_error(Errc::timeout, "no answer in time");
    std::array<pollfd, 2> watched{{{fd_, events, 0}, {cancel_fd_, POLLIN, 0}}};
    const int ready =
        ::poll(watched.data(), watched.size(), static_cast<int>(std::min(left_ms, kLongestPollMs)));
    if (ready < 0 && errno != EINTR) return socket_error(errno);
    if (watched[1].revents != 0) return make_error(Errc::cancelled, "the node is stopping");
    if (ready > 0) return {};
  }
}

Result<void> BlockingSocket::connect(const std::string& host, std::uint16_t port,
                                     std::optional<std::int64_t> limit_ms) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* first = nullptr;
  if (const int status = ::getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &first))
    return make_error(Errc::unavailable, ::gai_strerror(status));
  const std::shared_ptr<addrinfo> addresses(first, ::freeaddrinfo);
  Result<void> outcome;
  for (const addrinfo* address = first; address != nullptr; address = address->ai_next) {
    if (fd_ >= 0) ::close(fd_);
    if (limit_ms) set_time_limit(limit_ms);
    fd_ = ::socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    const bool begun = fd_ >= 0 && (::connect(fd_, address->ai_addr, address->ai_addrlen) == 0 ||
                                    errno == EINPROGRESS);
    outcome = begun ? wait_for(POLLOUT) : Result<void>(socket_error(errno));
    if (!outcome) continue;
    int failure = 0;
    socklen_t size = sizeof failure;
    ::getsockopt(fd_, SOL_SOCKET, SO_ERROR, &failure, &size);
    if (failure == 0) break;
    outcome = socket_error(failure);
  }
  if (outcome) set_tcp_options(fd_);
  return outcome;
}

Result<std::size_t> BlockingSocket::receive(std::span<char> buffer) {
  while (true) {
    const ssize_t count = ::recv(fd_, buffer.data(), buffer.size(), MSG_DONTWAIT);
    if (count > 0) return static_cast<std::size_t>(count);
    if (count == 0) return make_error(Errc::unavailable, "the other side closed the connection");
    if (errno != EAGAIN && errno != EINTR) return socket_error(errno);
    if (const auto ready = wait_for(POLLIN); !ready) return ready.error();
  }
}

Result<void> BlockingSocket::send(std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t count = ::send(fd_, bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
    if (count >= 0) {
      bytes.remove_prefix(static_cast<std::size_t>(count));
      continue;
    }
    if (errno != EAGAIN && errno != EINTR) return socket_error(errno);
    if (auto ready = wait_for(POLLOUT); !ready) return ready;
  }
  return {};
}

/// Bytes that came before a failure are read first. The filter then reports the failure again.
template <class Done>
Result<void> BlockingSocket::decrypt_until(const Done& done) {
  std::array<char, 4 * TlsFilter::kRecordMax> buffer;
  for (std::string_view ciphertext;;) {
    const Result<void> decrypted = tls_->decrypt(ciphertext, plain_);
    Result<void> sent = send(std::exchange(tls_->outgoing(), {}));
    if (!decrypted && !has_unread()) return make_error(Errc::unavailable, decrypted.error().text);
    if (has_unread()) return {};
    if (!sent || done()) return sent;
    const auto count = receive(buffer);
    if (!count) return count.error();
    ciphertext = {buffer.data(), *count};
  }
}

Result<void> BlockingSocket::start_tls(TlsSession session) {
  tls_ = std::make_unique<TlsFilter>(std::move(session));
  return decrypt_until([this] { return tls_->established(); });
}

Result<std::size_t> BlockingSocket::read(std::span<char> buffer) {
  if (!tls_) return receive(buffer);
  if (!has_unread()) {
    plain_.clear();
    taken_ = 0;
    if (const auto got = decrypt_until([] { return false; }); !got) return got.error();
  }
  const std::size_t count = plain_.copy(buffer.data(), buffer.size(), taken_);
  taken_ += count;
  return count;
}

Result<void> BlockingSocket::write(std::string_view bytes) {
  if (!tls_) return send(bytes);
  while (!bytes.empty()) {
    const std::string_view part = bytes.substr(0, 4 * TlsFilter::kRecordMax);
    bytes.remove_prefix(part.size());
    if (!tls_->encrypt(part)) return make_error(Errc::unavailable, "the TLS connection is broken");
    if (auto sent = send(std::exchange(tls_->outgoing(), {})); !sent) return sent;
  }
  return {};
}

}  // namespace warren::net
