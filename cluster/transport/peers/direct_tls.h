#pragma once
// TLS on a direct connection (direct.h). The handshake follows the greeting and its answer. Its
// pre-shared key derives from the stream's session, and a Diffie-Hellman exchange is added to it.
// Private to cluster/transport.

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <thread>

#include "base/net/tls_filter.h"
#include "base/result.h"
#include "cluster/transport/auth/encryption_policy.h"

namespace warren::transport {

/// What a direct connection takes from the session of its stream.
struct DirectKey {
  SessionTerms terms;
  std::string secret;  ///< derives from the session's key, and is never sent
};

/// Makes the handshake on a thread of its own, because a handshake takes several
/// milliseconds of CPU time. Destroying the object abandons the handshake and its connection.
class DirectTlsHandshake {
 public:
  static constexpr std::chrono::milliseconds kDeadline{4'000};  ///< enforced by the owner
  using Outcome = Result<std::shared_ptr<net::TlsFilter>>;

  /// The node that opens the stream is the client. `done` is called once, on the handshake's
  /// thread.
  DirectTlsHandshake(int fd, net::TlsRole role, DirectKey key, std::function<void(Outcome)> done);
  ~DirectTlsHandshake();
  DirectTlsHandshake(const DirectTlsHandshake&) = delete;
  DirectTlsHandshake& operator=(const DirectTlsHandshake&) = delete;

 private:
  const int fd_;  // a duplicate, which stays valid when the owner closes its socket
  std::atomic<bool> ended_{false};
  std::thread thread_;
};

}  // namespace warren::transport
