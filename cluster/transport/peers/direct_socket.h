#pragma once
// The bytes and the TLS records of one direct connection (direct.h). This class knows no
// streams. Private to cluster/transport.

#include <functional>
#include <memory>
#include <utility>
#include <vector>

#include "base/net/socket.h"
#include "base/net/threads/threaded_socket.h"
#include "base/net/tls_filter.h"
#include "base/result.h"
#include "base/rope.h"
#include "cluster/transport/peers/lane_codec.h"

namespace warren::transport {

/// Owner: the event loop. Errors: the connection is broken, and the text says why.
class DirectSocket {
 public:
  explicit DirectSocket(boost::asio::io_context& io) : socket_(io) {}

  /// The greeting and the handshake use the socket itself, until establish() is called.
  net::Socket& socket() { return socket_; }
  /// `tls` is null on a connection in clear text.
  /// If the loop has I/O threads, one of them takes the connection over, together with `codec`.
  void establish(std::shared_ptr<net::TlsFilter> tls, std::unique_ptr<StreamCodec> codec = nullptr);
  /// If this is not null, it replaces begin_write() and flush(), and read_chunks() replaces read().
  net::ThreadedSocket* threaded() { return threaded_.get(); }
  int descriptor() { return threaded_ ? threaded_->descriptor() : socket_.native_handle(); }
  /// The callbacks that are waiting are dropped. A Lifeline may keep the connection open.
  void close();

  /// Takes the bytes of `message`, and leaves it empty. Requires: the last write is flushed.
  Result<> begin_write(Rope& message);
  /// Sends as much as the socket accepts. Returns true if nothing is left.
  Result<bool> flush();
  void when_writable(std::function<void()> then);
  /// Limits the unsent bytes that the kernel buffers.
  void limit_backlog(int bytes);

  /// Gives up to `most` bytes to `reader`. Only a connection in clear text uses `buffer`.
  Result<> read(std::size_t most, std::vector<char>& buffer, LaneReader& reader,
                std::vector<LaneFrame>& frames);
  Result<std::vector<InputChunk>> read_chunks();
  void when_readable(std::function<void()> then);
  bool has_received() const { return has_received_; }

 private:
  void wait(net::Socket::wait_type event, std::function<void()> then);

  net::Socket socket_;
  std::shared_ptr<net::TlsFilter> tls_;
  std::unique_ptr<net::ThreadedSocket> threaded_;
  Rope outgoing_;
  std::size_t sent_{0};  ///< of outgoing_
  bool has_received_{false};
};

}  // namespace warren::transport
