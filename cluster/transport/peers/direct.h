#pragma once
// Direct connections are TCP connections on which a node's event loop reads and writes a
// stream's frames itself, without HTTP/2 and without waking another thread. The gRPC stream remains
// alongside: it opens or refuses the stream, and the direct connection ends with it. It is
// encrypted if the gRPC stream is (direct_tls.h). Private to cluster/transport.

#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/net/dialler.h"
#include "cluster/transport/peers/direct_socket.h"
#include "cluster/transport/peers/direct_tls.h"
#include "cluster/transport/peers/lane_codec.h"
#include "cluster/transport/peers/peer_core.h"

namespace warren::transport {

class OutStream;
class InStream;
struct Session;

/// The sending end. Owner: the event loop, on which all methods are called.
class DirectOut final : public std::enable_shared_from_this<DirectOut> {
 public:
  DirectOut(std::shared_ptr<PeerNetCore> core, std::shared_ptr<OutStream> stream);

  /// Connects to the address of `session` and sends the greeting for stream `number`. `done` is
  /// told once whether the peer accepted the connection, unless close() is called first.
  void connect(Session& session, std::uint64_t number, std::function<void(bool)> done);
  /// Schedules a write, because the stream has frames to send.
  void write_soon();
  int descriptor() { return connection_.descriptor(); }
  void close();

 private:
  void greet(net::Socket socket);
  void check_answer();
  void start_tls();
  void finish(bool taken, std::shared_ptr<net::TlsFilter> tls = nullptr);
  void write();
  void write_to_thread(net::ThreadedSocket& socket);
  void wrote();

  std::shared_ptr<PeerNetCore> core_;
  std::shared_ptr<OutStream> stream_;
  net::Dialler dialler_;
  DirectSocket connection_;
  boost::asio::steady_timer timer_;
  std::function<void(bool)> done_;
  std::string greeting_;  ///< later holds the peer's answer
  std::string answer_;    ///< the proof that the other side must give
  DirectKey key_;
  Rope message_;                  ///< empty between writes; its memory is used again
  std::size_t writing_bytes_{0};  ///< of the write that is not flushed yet
  /// The time since which that write has been waiting for the socket.
  std::optional<std::chrono::steady_clock::time_point> waits_since_;
  bool waiting_{false};  ///< write() will be called
  std::unique_ptr<DirectTlsHandshake> handshake_;
};

/// The receiving end. It may be created on any thread, and then belongs to the event loop.
class DirectIn final : public std::enable_shared_from_this<DirectIn> {
 public:
  /// `answer` is the proof with which this node authenticates itself.
  DirectIn(std::shared_ptr<PeerNetCore> core, std::string answer, DirectKey key);

  /// Takes over a connected socket whose greeting has been read. If it returns false, the caller
  /// still owns `fd`.
  bool take(int fd);
  /// Answers the greeting. Frames go to `stream` from now on, as long as it wants them.
  void begin(std::shared_ptr<InStream> stream);
  /// Resumes reading when the stream can accept frames again.
  void read_on();
  void close();

 private:
  void start_tls(const std::shared_ptr<InStream>& stream);
  void attach(std::shared_ptr<InStream> stream, std::shared_ptr<net::TlsFilter> tls);
  void read();
  Result<> read_frames(std::vector<LaneFrame>& frames);

  std::shared_ptr<PeerNetCore> core_;
  std::shared_ptr<InStream> stream_;
  DirectSocket connection_;
  boost::asio::steady_timer timer_;  ///< limits the handshake, and keeps this object alive for it
  std::string answer_;
  DirectKey key_;
  LaneReader reader_;
  bool waiting_{false};  ///< read() will be called
  std::unique_ptr<DirectTlsHandshake> handshake_;
};

}  // namespace warren::transport
