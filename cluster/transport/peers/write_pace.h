#pragma once
// Adapts the size of writes to a peer to the speed of the link. Written data cannot be overtaken,
// so on a slow link a heartbeat would wait for seconds behind a large write. Pure; private to
// cluster/transport.

#include <chrono>
#include <cstddef>

#include "cluster/transport/peers/lane_codec.h"

namespace warren::transport {

/// Owner: one thread or lock at a time.
class WritePace {
 public:
  static constexpr std::size_t kLeastBytes = 8u << 10;
  /// The longest time by which a write may delay a heartbeat.
  static constexpr std::chrono::milliseconds kMostTime{50};

  std::size_t bytes() const { return bytes_; }
  /// The number of unsent bytes that the kernel may buffer in addition to the pending write.
  int backlog_bytes() const { return static_cast<int>(bytes_ / 2); }
  /// Records the size of the last write and how long it waited for the socket. Returns true if
  /// bytes() has changed.
  bool wrote(std::size_t bytes, std::chrono::milliseconds waited);

 private:
  std::size_t bytes_{2 * kLeastBytes};
};

}  // namespace warren::transport
