#pragma once
// How much one write to a peer may hold. What is written cannot be overtaken: on a slow link a
// heartbeat would wait for seconds behind a write that a fast one takes at once. Pure; private to
// cluster/transport.

#include <chrono>
#include <cstddef>

#include "cluster/transport/peers/lane_codec.h"

namespace warren::transport {

/// Owner: one thread or lock at a time.
class WritePace {
 public:
  static constexpr std::size_t kLeastBytes = 8u << 10;
  /// A heartbeat may be late by as much.
  static constexpr std::chrono::milliseconds kMostTime{50};

  std::size_t bytes() const { return bytes_; }
  /// What the kernel may hold back beside the write that waits for it.
  int backlog_bytes() const { return static_cast<int>(bytes_ / 2); }
  /// The last write had so many bytes and waited so long for the link. True: bytes() has changed.
  bool wrote(std::size_t bytes, std::chrono::milliseconds waited);

 private:
  std::size_t bytes_{2 * kLeastBytes};
};

}  // namespace warren::transport
