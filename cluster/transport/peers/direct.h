#pragma once
// Direct connections: plain ones on which a node's event loop writes and reads the frames of a
// stream itself. No other thread is woken for them, and no HTTP/2 is spoken. The gRPC stream stays
// beside them: it opens, it refuses, and with it they end. Private to cluster/transport.

#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "cluster/transport/peers/lane_codec.h"
#include "cluster/transport/peers/peer_core.h"

namespace warren::transport {

class OutStream;
class InStream;
struct Session;

/// The end that writes. Owner: the loop; all methods are called there.
class DirectOut final : public std::enable_shared_from_this<DirectOut> {
 public:
  DirectOut(std::shared_ptr<PeerNetCore> core, std::shared_ptr<OutStream> stream);

  /// Connects to where `session` leads and greets for the stream that was opened with `number`.
  /// `done` is called once, unless close() comes before: whether the other side took it.
  void connect(Session& session, std::uint64_t number, std::function<void(bool)> done);
  /// The stream has something to write.
  void write_soon();
  void close();

 private:
  using Socket = boost::asio::ip::tcp::socket;
  void greet();
  void check_answer();
  void finish(bool taken);
  void write();
  void wrote();

  std::shared_ptr<PeerNetCore> core_;
  std::shared_ptr<OutStream> stream_;
  Socket socket_;
  boost::asio::steady_timer timer_;
  std::function<void(bool)> done_;
  std::string greeting_;  ///< then what the other side answered
  std::string answer_;    ///< the proof that the other side must give
  Rope message_;
  std::size_t sent_{0};  ///< of message_
  /// Since when message_ waits for the link.
  std::optional<std::chrono::steady_clock::time_point> waits_since_;
  bool waiting_{false};  ///< write() will be called
};

/// The end that reads. Made on any thread; then the loop owns it.
class DirectIn final : public std::enable_shared_from_this<DirectIn> {
 public:
  /// `answer`: what proves this side.
  DirectIn(std::shared_ptr<PeerNetCore> core, std::string answer);

  /// Takes over a connected socket whose greeting was read. False: `fd` is still the caller's.
  bool take(int fd);
  /// Answers the greeting. Frames go to `stream` from now on, as long as it wants them.
  void begin(std::shared_ptr<InStream> stream);
  /// The stream wants frames again.
  void read_on();
  void close();

 private:
  void read();

  std::shared_ptr<PeerNetCore> core_;
  std::shared_ptr<InStream> stream_;
  boost::asio::ip::tcp::socket socket_;
  std::string answer_;
  LaneReader reader_;
  bool waiting_{false};  ///< read() will be called
  bool heard_{false};    ///< it carried something: its end is the stream's
};

}  // namespace warren::transport
