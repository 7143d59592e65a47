#pragma once
// A client's socket: reads into the loop's one buffer, feeds the session, writes what it has to say.
// An idle connection holds no buffer at all.

#include "base/defaults/node.h"
#include "base/net/crowd_socket.h"
#include "base/net/socket.h"
#include "base/net/threads/io_threads.h"
#include "base/net/threads/threaded_socket.h"
#include "base/shares.h"
#include "base/turn/sliced_walk.h"
#include "node/broker/broker.h"
#include "node/clients/connection_timers.h"
#include "node/clients/framed_protocol.h"
#include "node/clients/protocol.h"
#include "node/net/client_protocol.h"
#include "node/net/pause_guard.h"
#include "node/net/handshakes.h"
#include "node/net/loop.h"
#include "node/net/proxy_header.h"
#include "node/net/read_size.h"
#include "node/net/tls.h"

#include <limits>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace warren::server {

class SocketSession;

inline constexpr std::size_t kStrangersMax = defaults::kUnauthenticatedConnections;
inline constexpr Millis kStrangerPatience = 1'000;  ///< see base/shares.h

/// What all sockets of a loop share. Owner: the loop.
struct SocketShared {
  Loop& loop;
  broker::Broker& broker;
  broker::MakeProtocol local_protocol;  ///< for shovels, which reach this node without a socket
  /// Sockets get no descriptor above this: the store and the tools need some always.
  int descriptor_max{std::numeric_limits<int>::max()};
  bool out_of_descriptors{false};
  CertLogin cert_login{};
  bool proxy_protocol{defaults::kProxyProtocol};  ///< every connection begins with a PROXY header
  Millis tls_handshake_ms{defaults::kTlsHandshakeTimeoutMs};  ///< for that and the PROXY header
  /// Sockets without an opened connection (warren.unauthenticated_connections).
  Shares<SocketSession*> strangers{kStrangersMax, kStrangerPatience};
  std::size_t read_max{defaults::kReadBuffer};  ///< bytes read from a connection at once
  /// Bytes kept of the last read come first, the socket fills the rest.
  std::vector<char> buffer = std::vector<char>(256 << 10);
  std::vector<char> plain{};  ///< the same for decrypted bytes; empty without TLS
  std::map<SocketSession*, std::shared_ptr<SocketSession>> sessions;
  Handshakes handshakes{loop};
  PauseGuard after_pause{};
  net::IoThreads* io_threads{net::IoThreads::of(loop.io())};  ///< null: the loop does all I/O
  std::optional<SlicedWalk<decltype(sessions)>> tick_walk{};

  /// Calls SocketSession::tick for all sessions, unless the previous round is still under way.
  void tick_sessions();
};

/// Owner: the loop's thread; kept alive by SocketShared::sessions until closed.
class SocketSession final : public broker::SessionDriver,
                            public std::enable_shared_from_this<SocketSession> {
 public:
  using Socket = net::Socket;

  SocketSession(SocketShared& shared, Socket socket, std::unique_ptr<TlsFilter> tls,
                std::shared_ptr<const ClientProtocol> protocol);

  void start();
  /// Starts on a connection that another server has accepted, and whose TLS handshake is done. `input` is the plain
  /// text that it has read. Unless `may_be_local`, the peer does not count as one on this host.
  void resume(std::string_view input, bool may_be_local);
  const ClientProtocol& protocol() const { return *protocol_; }
  /// Null until the protocol's session exists.
  broker::Client* client() { return session_ && session_->has_client() ? &session_->client() : nullptr; }
  void want_write() override;
  void want_read() override;
  std::size_t unread_bytes() const override;
  std::size_t unsent_bytes() const override;
  bool has_sent_within(Millis time) const override;
  bool has_hung_up() const override;
  bool has_hung_up_in_stall() const override;
  void abort() override { close(); }
  /// Null until the PROXY header and the TLS handshake are done.
  broker::Protocol* session() { return session_.get(); }
  /// Twice a second.
  void tick();
  /// Closes without a word.
  void drop(const std::string& why);

 private:
  static constexpr std::size_t kReadUntrustedMax = 8 << 10;  // before connection.open, whose frames are small
  static constexpr const char* kClosedByClient = "client unexpectedly closed TCP connection";

  /// Requires: the socket is not closed.
  int descriptor() const;
  void wait_readable();
  void on_readable();
  bool feed(std::string_view bytes);
  broker::Protocol::BodyWindow body_window();
  void read_body(broker::Protocol::BodyWindow window);
  void end_input(ssize_t result);
  void end_connection(const std::string& why);
  void end_after_debts(const std::string& why);
  std::size_t unhandled_bytes() const;
  void lose_output(const std::string& why);
  void discard_output();
  void count_read(std::size_t bytes);
  std::size_t read_max();
  void count_kept();
  bool feed_tls(std::string_view ciphertext);
  void hand_over(std::string_view ciphertext);
  bool take_plain(const Result<void>& decrypted, const std::string& plain);
  void read_on(bool open);
  std::optional<std::size_t> take_proxy_header(std::string_view bytes);
  void begin_session();
  void note_opened();
  bool take_place(const std::string& address);
  void write_some();
  void note_sent(std::size_t bytes);
  void wait_writable();
  void on_writable();
  void close();
  broker::PeerInfo peer_info() const;
  /// Who does not read what he asked for is not read either (gets, returns, closes).
  bool output_full() const;
  void look_for_peer();

  void move_behind_peers();
  void move_to_io_thread();
  void wait_for_thread_output();
  void read_from_thread();
  bool feed_chunk(const InputChunk& chunk);
  void write_to_thread();

  SocketShared& shared_;
  Socket socket_;
  std::unique_ptr<TlsFilter> tls_;  // null also while a step of the handshake is under way beside the loop
  std::shared_ptr<const ClientProtocol> protocol_;
  std::unique_ptr<broker::Protocol> session_;
  std::string kept_;          // read, not yet taken by the session
  std::optional<ProxyHeader> proxy_;
  broker::ConnectionTimers timers_;  // until the session exists
  Millis finished_{0};        // when the connection was found finished, output still waiting
  ReadSize read_size_;
  bool awaits_proxy_{false};
  bool handed_over_{false};   // tls_, for a step of the handshake
  bool reading_{false};
  bool writing_{false};       // waits for the socket to take more
  bool closed_{false};
  bool feeding_{false};
  bool tls_ended_{false};     // the peer has closed TLS behind input that the session has yet to take
  bool input_ended_{false};   // the end of the input has been read
  bool output_lost_{false};   // the peer takes no output, but its input is still read
  bool awaits_debts_{false};  // the connection ends when its session has paid them
  bool opened_counted_{false};
  bool output_pause_{false};  // not read until the output has drained
  std::unique_ptr<net::CrowdSocket> in_crowd_;     // replaces socket_
  std::unique_ptr<net::ThreadedSocket> threaded_;  // replaces socket_ and tls_
  broker::FramedProtocol* framed_{nullptr};        // the session, if the I/O thread does its framing
};

}  // namespace warren::server
