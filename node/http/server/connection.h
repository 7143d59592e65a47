#pragma once
// One client's HTTP connection, with or without TLS. It reads requests and writes responses. The
// listener (listener.h) supplies the handler.

#include <boost/asio/steady_timer.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/string_body.hpp>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "base/net/certificate_watcher.h"
#include "base/net/socket.h"
#include "base/plumbing/gzip.h"
#include "base/result.h"
#include "base/shares.h"
#include "node/http/protocol/message.h"
#include "node/http/server/connection_memory.h"
#include "node/net/handshakes.h"
#include "node/net/tls.h"
#include "node/runtime/node.h"

namespace warren::http {

inline constexpr std::size_t kConnectionsMax = 256;
inline constexpr Millis kSilenceMin = 1'000;  ///< see base/shares.h
/// The total size of large request bodies in progress on one port. The limit for a single body
/// applies if it is higher.
inline constexpr std::size_t kBodiesMax = 64'000'000;
inline constexpr std::size_t kHeaderMax = 16 * 1024;

class Connection;

/// The state that a listener's connections share. They may outlive the listener.
struct Service {
  server::Node& node;
  /// Answers a request once, now or later.
  std::function<void(Request, std::function<void(Response)>)> handle;
  /// Reports, now or later, whether the credentials allow a large body.
  std::function<void(const Request&, const std::function<void(const Result<void>&)>&)> trusts;
  std::shared_ptr<net::CertificateWatcher> tls;  ///< null: in the clear
  bool takes_websockets{false};
  std::size_t bodies{0};       ///< bytes of large bodies, announced or arriving
  bool bodies_refused{false};  ///< a refusal was logged since `bodies` was last 0
  std::set<Connection*> connections{};
  Shares<Connection*> places{kConnectionsMax, kSilenceMin};
  bool open{true};
  std::unique_ptr<server::Handshakes> handshakes{};  ///< with `tls`, until the listener closes
};

/// Owner: the loop's thread. Kept alive by its pending reads, writes and calls.
class Connection final : public std::enable_shared_from_this<Connection> {
 public:
  using Socket = net::Socket;
  Connection(std::shared_ptr<Service> service, Socket socket);
  ~Connection();

  void start();
  void close();
  /// Closes now, or after an answer that the node owes.
  void close_when_paid();
  /// Frees the connection's slot for another client. It closes now, or after the answer in
  /// progress.
  void give_way();

 private:
  using Parser = boost::beast::http::request_parser<boost::beast::http::string_body>;

  void next_request();
  void be_patient();
  void close_at(Millis running_ms);
  void read();
  void take(std::string_view bytes);
  void taken(bool fine);
  void parse();
  void refuse(boost::system::error_code ec);
  void refuse(Response response);
  void discard_input();
  bool on_header();
  bool admit_body(std::size_t bytes);
  void resume_body(const Result<void>& login);
  std::size_t body_max() const;
  Request described() const;
  void run();
  void upgrade(const Request& request);
  void write(Response response);
  void go_on();
  bool fill();
  void begin_body(bool whole);
  void end_head();
  void send(std::string bytes, std::function<void()> then);
  void transmit(std::string bytes, std::function<void()> then);
  void send_some(std::function<void()> then);
  void answered();

  std::shared_ptr<Service> service_;
  Socket socket_;
  boost::asio::steady_timer timer_;
  std::unique_ptr<server::TlsFilter> tls_;  ///< null while a worker thread runs the handshake
  std::optional<Parser> parser_;
  std::string input_;
  std::string head_;   ///< of the answer, until its length is known
  std::string piece_;  ///< of the body, not yet sent
  std::unique_ptr<Deflater> gzip_;
  std::string sending_;  ///< what the socket takes now
  std::size_t sent_{0};
  decltype(Response::more) more_;
  std::shared_ptr<const void> debt_;  ///< see Request::owe_answer
  Request asked_;                     ///< the parts of the request that the answer depends on
  ConnectionMemory memory_{*service_};
  std::string peer_host_;
  bool loopback_{false};
  bool header_seen_{false};
  bool trusted_{false};  ///< the credentials of this request allow a large body
  bool unread_{false};   ///< the request was refused, and may still be arriving
  bool keep_alive_{false};
  bool old_version_{false};  ///< the request is of HTTP/1.0
  bool serving_{false};      ///< we owe an answer
  bool last_{false};         ///< close after this answer; the slot is given away
  bool chunked_{false};
};

}  // namespace warren::http
