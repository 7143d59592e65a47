#pragma once
// Limits how many ready client sockets the event loop serves before it turns to its timers and to
// other nodes again.

#include <chrono>
#include <cstddef>

namespace warren::net {

class SocketRound {
 public:
  /// A round has room for this many sockets even on a slow host, so that they share one turn.
  static constexpr std::size_t kSocketsMin = 16;
  static constexpr std::size_t kSocketsMax = 128;
  static constexpr std::chrono::milliseconds kTimeMax{4};

  bool has_room() const {
    return served_ < kSocketsMin ||
           (served_ < kSocketsMax && std::chrono::steady_clock::now() - began_ < kTimeMax);
  }
  void count_socket() { ++served_; }

 private:
  std::chrono::steady_clock::time_point began_{std::chrono::steady_clock::now()};
  std::size_t served_{0};
};

}  // namespace warren::net
