#pragma once
// One of many client sockets that the event loop reads and writes itself.
//
// Asio serves sockets and timers in the order in which they became ready. The crowd therefore waits
// in an epoll set of its own, which takes a single place in that order for each SocketRound.

#include <cstdint>
#include <functional>
#include <memory>

#include "base/net/socket.h"

namespace warren::net {

/// Owner: the loop's thread. Requires: the io_context outlives the socket.
class CrowdSocket {
 public:
  /// Takes the descriptor from `socket`, which cancels its waits. If the kernel lacks the
  /// resources, the result is null and `socket` is unchanged.
  static std::unique_ptr<CrowdSocket> take(Socket& socket);
  /// Drops the callbacks, and ends the connection. A callback may destroy any socket.
  ~CrowdSocket();
  CrowdSocket(const CrowdSocket&) = delete;
  CrowdSocket& operator=(const CrowdSocket&) = delete;

  int descriptor() const { return descriptor_; }
  /// These two call `then` once, from the loop. An error or the end of the connection counts too.
  void when_readable(std::function<void()> then);
  void when_writable(std::function<void()> then);

 private:
  class Crowd;

  explicit CrowdSocket(Crowd& crowd) : crowd_(crowd) {}
  void arm();

  Crowd& crowd_;
  int descriptor_{-1};
  std::uint32_t armed_events_{0};
  std::function<void()> on_readable_, on_writable_;
};

}  // namespace warren::net
