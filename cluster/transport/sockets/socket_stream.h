#pragma once
// A blocking connection to a node with a deadline for each step: plain, or with the TLS of
// tls_files.h. For the tools, which a host starts every second and which must not load gRPC for it.
// Private to cluster/transport.

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"

namespace warren::transport {

/// Owner: one thread.
class SocketStream {
 public:
  using Clock = std::chrono::steady_clock;

  /// Connects to a numeric address. Errors: unavailable with the system's reason; timeout.
  static Result<std::unique_ptr<SocketStream>> open(const std::string& address, std::uint16_t port,
                                                    Clock::time_point deadline);
  virtual ~SocketStream() = default;
  /// Adds what has come to `into`, at least a byte. Errors: timeout; unavailable.
  virtual Result<> read(std::string& into, Clock::time_point deadline) = 0;
  virtual Result<> write(std::string_view bytes, Clock::time_point deadline) = 0;
};

}  // namespace warren::transport
