#pragma once
// TLS on a direct connection (direct.h). The handshake follows the greeting and its answer. Both
// sides show a certificate of the cluster's CA, and then prove that the TLS connection belongs to
// the stream's session. Private to cluster/transport.

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <thread>

#include "base/net/tls_filter.h"
#include "base/result.h"

namespace warren::transport {

/// Makes the handshake on a thread of its own, because a handshake takes several
/// milliseconds of CPU time. Destroying the object abandons the handshake and its connection.
class DirectTlsHandshake {
 public:
  static constexpr std::chrono::milliseconds kDeadline{4'000};  ///< enforced by the owner
  using Outcome = Result<std::shared_ptr<net::TlsFilter>>;

  /// The node that opens the stream is the client. `secret` derives from the session's key and is
  /// never sent. `done` is called once, on the handshake's thread.
  DirectTlsHandshake(int fd, net::TlsRole role, std::string secret,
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
