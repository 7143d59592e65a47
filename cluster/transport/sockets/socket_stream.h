#pragma once
// A blocking connection to a node, with a deadline for each operation. It is plain or uses the TLS
// settings of encryption.h. The command-line tools use it because a host may start them every
// second, and loading gRPC would be too slow. Private to cluster/transport.

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"
#include "cluster/transport/auth/encryption_policy.h"
#include "cluster/transport/sockets/certificate_pin.h"

namespace warren::transport {

/// Owner: one thread.
class SocketStream {
 public:
  using Clock = std::chrono::steady_clock;

  /// Connects to a numeric address. Errors: unavailable with the system's reason; timeout;
  /// unauthenticated if `pin` refuses the node's certificate.
  static Result<std::unique_ptr<SocketStream>> open(const std::string& address, std::uint16_t port,
                                                    Wire wire, CertificatePin& pin,
                                                    Clock::time_point deadline);
  virtual ~SocketStream() = default;
  /// Appends at least one received byte to `into`. Errors: timeout; unavailable.
  virtual Result<> read(std::string& into, Clock::time_point deadline) = 0;
  virtual Result<> write(std::string_view bytes, Clock::time_point deadline) = 0;
};

}  // namespace warren::transport
