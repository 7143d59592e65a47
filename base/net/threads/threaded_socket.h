#pragma once
// The event loop's end of a connection that an I/O thread reads and writes. It behaves like a
// non-blocking socket with a bounded buffer in each direction.

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "base/net/socket.h"
#include "base/net/tls_filter.h"
#include "base/stream_codec.h"

namespace warren::net {

class IoThread;
class IoThreads;
class SocketPump;

/// Describes a batch of messages that the socket has accepted.
struct WriteReport {
  std::size_t bytes{0};
  std::chrono::milliseconds waited{0};  ///< for room in the socket
};

/// Owner: the event loop, on which all callbacks run. A connection uses only one of the two write()
/// methods. After close(), only close() and the destructor may be called.
class ThreadedSocket {
 public:
  /// Takes the descriptor out of `socket`, whose waits are cancelled. `tls` and `codec` may be
  /// null. Requires: the socket is open, and the TLS handshake is done.
  ThreadedSocket(IoThreads& threads, Socket& socket, std::shared_ptr<TlsFilter> tls,
                 std::unique_ptr<StreamCodec> codec);
  ~ThreadedSocket() { close(); }
  ThreadedSocket(const ThreadedSocket&) = delete;
  ThreadedSocket& operator=(const ThreadedSocket&) = delete;

  /// Calls `then` once, in a later handler, when input or its end is waiting. The thread begins to
  /// read with the first call, and stays at most two reads of `read_size` ahead of the loop.
  void when_readable(std::size_t read_size, std::function<void()> then);
  /// Takes the waiting chunks, up to the one that reaches the read size. An error is returned only
  /// after all input. Errors: unavailable: the peer closed the connection; io; those of TLS and of
  /// the codec.
  Result<std::vector<InputChunk>> read();
  /// Estimates the input that read() has not returned. The result is 0 only if there is none, or if
  /// the peer does not take the codec's answers.
  std::size_t unread_bytes() const;

  /// Takes bytes from the front of `output` until `window` bytes are unsent, and returns their
  /// number. It takes nothing while the socket is full. Errors: as check_output().
  Result<std::size_t> write(OutputBuffer& output, std::size_t window);
  /// Takes a whole message. Requires: has_room() was true.
  void write(Rope message);
  bool has_room(std::size_t window) const;
  /// Sends `bytes` after all other output, without the codec's framing.
  void write_trailer(std::string bytes);
  /// Returns the reports about the messages that were sent since the last call.
  std::vector<WriteReport> take_reports();
  /// Whether the kernel has accepted all output.
  bool is_flushed() const;
  /// The output that the thread has taken, counted by whole batches until they are sent.
  std::size_t unsent_bytes() const;
  /// Errors: io: an earlier write has failed.
  Result<> check_output() const;
  /// Calls `then` once, in a later handler, when more output has been sent, when none is left, or
  /// when the socket has become full or has failed.
  void when_sent(std::function<void()> then);

  /// For socket options, poll() and dup() only.
  int descriptor() const;
  /// Lets the connection outlive close() for as long as a duplicate of the descriptor is open.
  void keep_connection_at_close();
  /// The callbacks of this socket no longer wait behind those of a crowd of others.
  void serve_first();
  /// Drops the callbacks. The thread sends as much output as the socket accepts at once, and then
  /// closes the socket.
  void close();

 private:
  friend class IoThreads;

  /// Calls the callbacks whose events have occurred. A callback may destroy the owner.
  /// Returns true if the only input was the end of the connection.
  static bool dispatch(SocketPump& pump);

  IoThreads& threads_;
  IoThread& thread_;
  std::shared_ptr<SocketPump> pump_;
  std::function<void()> on_readable_, on_sent_;
};

}  // namespace warren::net
