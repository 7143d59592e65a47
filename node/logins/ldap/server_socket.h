#pragma once
// A TCP or TLS connection to an LDAP server whose blocking operations have a deadline and can be
// cancelled.

#include <openssl/types.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>

#include "base/result.h"
#include "node/config/client_tls.h"

namespace warren::logins::ldap {

using TlsContext = std::shared_ptr<SSL_CTX>;

/// Reads the certificates and the key. Errors: invalid_argument; the text names the setting.
Result<TlsContext> make_tls_context(const config::ClientTls& tls);

/// Owner: one worker thread.
class ServerSocket {
 public:
  /// All operations fail with `cancelled` once `cancel_fd` is readable.
  explicit ServerSocket(int cancel_fd) : cancel_fd_(cancel_fd) {}
  ~ServerSocket();
  ServerSocket(const ServerSocket&) = delete;
  ServerSocket& operator=(const ServerSocket&) = delete;

  /// The following operations together may take this long.
  void set_time_limit(std::optional<std::int64_t> ms);
  /// Each address of the host gets `limit_ms`.
  Result<void> connect(const std::string& host, std::uint16_t port,
                       std::optional<std::int64_t> limit_ms);
  /// `name` is the host name or IP address that the certificate must have.
  Result<void> start_tls(const TlsContext& context, const std::string& name);
  // These functions transfer at least one byte.
  Result<std::size_t> read(std::span<char> buffer);
  Result<std::size_t> write(std::span<const char> bytes);
  int fd() const { return fd_; }

 private:
  using Clock = std::chrono::steady_clock;

  Result<void> wait_for(short events) const;
  /// Waits until a call that returned `status` can be repeated, or says why it cannot.
  Result<void> wait_to_repeat(long status, short events) const;

  const int cancel_fd_;
  int fd_{-1};
  SSL* tls_{nullptr};
  std::optional<Clock::time_point> deadline_;
};

}  // namespace warren::logins::ldap
