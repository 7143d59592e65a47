#pragma once
// A TCP or TLS connection for a thread that may block. Its operations have a deadline and can be
// cancelled.

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/net/tls_filter.h"
#include "base/result.h"

namespace warren::net {

/// Owner: one thread. Errors: timeout; cancelled; unavailable with the reason.
class BlockingSocket {
 public:
  using Clock = std::chrono::steady_clock;

  /// All operations fail with `cancelled` once `cancel_fd` is readable.
  explicit BlockingSocket(int cancel_fd = -1) : cancel_fd_(cancel_fd) {}
  ~BlockingSocket();
  BlockingSocket(const BlockingSocket&) = delete;
  BlockingSocket& operator=(const BlockingSocket&) = delete;

  /// The following operations together may take this long.
  void set_time_limit(std::optional<std::int64_t> ms);
  void set_deadline(Clock::time_point deadline) { deadline_ = deadline; }
  /// Each address of the host gets `limit_ms`, if it is given.
  Result<void> connect(const std::string& host, std::uint16_t port,
                       std::optional<std::int64_t> limit_ms = {});
  /// Takes over a connected descriptor, instead of connect().
  void adopt(int fd) { fd_ = fd; }
  Result<void> start_tls(TlsSession session);
  /// Reads at least one byte.
  Result<std::size_t> read(std::span<char> buffer);
  Result<void> write(std::string_view bytes);

  int fd() const { return fd_; }
  /// The caller may take the filter away, and continue the connection without this object.
  std::unique_ptr<TlsFilter>& tls() { return tls_; }
  /// Whether decrypted bytes wait for read().
  bool has_unread() const { return taken_ < plain_.size(); }

 private:
  Result<void> wait_for(short events) const;
  Result<std::size_t> receive(std::span<char> buffer);
  Result<void> send(std::string_view bytes);
  template <class Done>
  Result<void> decrypt_until(const Done& done);

  const int cancel_fd_;
  int fd_{-1};
  std::unique_ptr<TlsFilter> tls_;
  std::string plain_;
  std::size_t taken_{0};  // of plain_
  std::optional<Clock::time_point> deadline_;
};

}  // namespace warren::net
