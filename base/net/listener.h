#pragma once
// A port on an event loop, which accepts connections until it is closed or destroyed.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/net/socket.h"
#include "base/result.h"

namespace warren::net {

/// Owner: the loop's thread.
class Listener {
 public:
  /// Receives a non-blocking socket with TCP_NODELAY. If it returns false, the listener rests for a
  /// moment, and further clients wait in the backlog.
  using OnAccept = std::function<bool(Socket)>;

  Listener() = default;
  ~Listener() { close(); }
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;

  /// Requires: the listener is closed. Errors: as listen_on().
  Result<void> open(boost::asio::io_context& io, const std::string& address, std::uint16_t port,
                    int backlog, OnAccept on_accept);
  /// No callback is made afterwards.
  void close();
  bool is_open() const { return state_ != nullptr; }
  std::uint16_t port() const { return port_; }

 private:
  struct State;

  std::shared_ptr<State> state_;
  std::uint16_t port_{0};
};

}  // namespace warren::net
