#pragma once
// TLS on a direct connection (direct.h). The handshake follows the greeting and its answer. Both
// sides show a certificate of the cluster's CA, and then prove that the TLS connection belongs to
// the stream's session. Private to cluster/transport.

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <thread>

#include "base/result.h"
#include "base/rope.h"

struct ssl_st;

namespace warren::transport {

/// The TLS state of one connection, which works on memory buffers. Owner: one thread at a time.
class DirectTls {
 public:
  enum class Side : bool { opener, acceptor };
  struct Buffers {
    std::string_view incoming;  ///< ciphertext that OpenSSL has not read yet
    std::string outgoing;       ///< ciphertext that has not been sent yet
  };

  DirectTls() = default;
  ~DirectTls();
  DirectTls(const DirectTls&) = delete;
  DirectTls& operator=(const DirectTls&) = delete;

  /// Makes the handshake on `fd`, and blocks until it has ended or the socket is shut down.
  /// `secret` derives from the session's key and is never sent.
  Result<> establish(int fd, Side side, std::string_view secret);
  /// Replaces `message` with its ciphertext.
  Result<> encrypt(Rope& message);
  /// Gives the text of each record that `ciphertext` completes to `take`.
  Result<> decrypt(std::string_view ciphertext,
                   const std::function<Result<>(std::string_view)>& take);

 private:
  Result<> configure(Side side);
  Result<> drive(int fd, const std::function<int()>& step);
  Result<> exchange_proofs(int fd, Side side, std::string_view secret);

  ssl_st* ssl_{nullptr};
  Buffers buffers_;
  std::string received_;  // during the handshake, the bytes behind `buffers_.incoming`
};

/// Runs DirectTls::establish on a thread of its own, because a handshake takes several
/// milliseconds of CPU time. Destroying the object abandons the handshake and its connection.
class DirectTlsHandshake {
 public:
  static constexpr std::chrono::milliseconds kDeadline{4'000};  ///< enforced by the owner
  using Outcome = Result<std::shared_ptr<DirectTls>>;

  /// `done` is called once, on the handshake's thread.
  DirectTlsHandshake(int fd, DirectTls::Side side, std::string secret,
                     std::function<void(Outcome)> done);
  ~DirectTlsHandshake();
  DirectTlsHandshake(const DirectTlsHandshake&) = delete;
  DirectTlsHandshake& operator=(const DirectTlsHandshake&) = delete;

 private:
  const int fd_;  // a duplicate, which stays valid when the owner closes its socket
  std::atomic<bool> ended_{false};
  std::thread thread_;
};

}  // namespace warren::transport
