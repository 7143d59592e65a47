#include "node/http/server/connection.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/asio/write.hpp>
#include <chrono>

#include "base/plumbing/gzip.h"
#include "node/http/protocol/gzip.h"
#include "node/http/protocol/sites.h"
#include "node/http/server/call.h"
#include "node/http/server/websocket_upgrade.h"
#include "node/net/hang_up.h"

namespace warren::http {

namespace asio = boost::asio;
namespace beast = boost::beast::http;
using boost::system::error_code;

namespace {

constexpr Millis kPatienceMs = 60'000;  // the limit for a request, a write or an idle period
constexpr std::size_t kReadBytes = 16 * 1024;
constexpr std::size_t kPieceBytes = 64 * 1024;  // a long answer is produced in pieces of this size
constexpr std::size_t kGzipFrom = 1024;         // shorter answers fit one packet anyway
constexpr std::size_t kBodyUnauthenticatedMax = 64 * 1024;

/// A late read does no harm, and a late message follows the rules for publishes.
bool is_served_late(const Request& request) {
  return request.method == "GET" ||
         (request.method == "POST" && request.path.size() > 2 && request.path[1] == "exchanges" &&
          request.path.back() == "publish");
}

}  // namespace

Connection::Connection(std::shared_ptr<Service> service, Socket socket)
    : service_(std::move(service)),
      socket_(std::move(socket)),
      timer_(socket_.get_executor()),
      tls_(service_->tls ? std::make_unique<server::TlsFilter>(service_->tls->context().open())
                         : nullptr) {
  service_->connections.insert(this);
  error_code ec;
  auto peer = socket_.remote_endpoint(ec).address();
  if (ec) return;
  if (peer.is_v6() && peer.to_v6().is_v4_mapped())
    peer = asio::ip::make_address_v4(asio::ip::v4_mapped, peer.to_v6());
  loopback_ = peer.is_loopback();
  peer_host_ = peer.to_string();
}

Connection::~Connection() {
  service_->connections.erase(this);
  service_->places.leave(this);
}

void Connection::start() {
  const Millis now = service_->node.loop().steady_ms();
  if (const auto gone = service_->places.take(peer_host_, this, now)) {
    if (service_->places.worth_a_line(now))
      service_->node.log().warning(
          LogArea::general,
          "HTTP: {} connections are open: new ones are refused, or replace one of the address with "
          "the most (the last one came from {})",
          kConnectionsMax, peer_host_);
    (*gone)->give_way();
  }
  if (socket_.is_open()) next_request();
}

void Connection::give_way() {
  last_ = true;
  if (!serving_) close();
}

void Connection::close_when_paid() {
  last_ = true;
  if (!debt_) close();
}

void Connection::close() {
  const auto self = shared_from_this();  // a streaming answer may hold the last reference
  error_code ignored;
  timer_.cancel();
  socket_.shutdown(Socket::shutdown_both, ignored);
  socket_.close(ignored);
  more_ = nullptr;
  debt_ = nullptr;
  service_->places.leave(this);
}

// ---- in -----------------------------------------------------------------------------------------

void Connection::next_request() {
  parser_.emplace();
  parser_->eager(true);
  parser_->header_limit(kHeaderMax);
  parser_->body_limit(body_max());
  header_seen_ = trusted_ = false;
  asked_ = {};
  be_patient();
  if (input_.empty()) {
    input_.shrink_to_fit();  // idle connections hold nothing
    return read();
  }
  parse();
}

std::size_t Connection::body_max() const {
  return static_cast<std::size_t>(service_->node.config().get_int("management.http.max_body_size"));
}

void Connection::be_patient() { close_at(service_->node.loop().running_ms() + kPatienceMs); }

/// A pause of the node does not count against the client.
void Connection::close_at(Millis running_ms) {
  timer_.expires_after(std::chrono::milliseconds(running_ms - service_->node.loop().running_ms()));
  timer_.async_wait([weak = weak_from_this(), running_ms](error_code ec) {
    const auto self = ec ? nullptr : weak.lock();
    if (!self) return;
    server::Loop& loop = self->service_->node.loop();
    loop.refresh();
    loop.running_ms() < running_ms ? self->close_at(running_ms) : self->close();
  });
}

void Connection::read() {
  // The wait uses no buffer, because most connections are idle.
  socket_.async_wait(Socket::wait_read, [self = shared_from_this()](error_code ec) {
    if (ec || !self->service_->open) return self->close();
    std::array<char, kReadBytes> bytes;
    const std::size_t got = self->socket_.read_some(asio::buffer(bytes), ec);
    if (ec == asio::error::would_block) return self->read();
    if (ec || got == 0) return self->close();
    self->service_->node.loop().refresh();
    self->service_->places.heard(self.get(), self->service_->node.loop().steady_ms());
    const server::LongTurns::Watch watch(self->service_->node.loop().long_turns(), "http");
    self->take({bytes.data(), got});
    self->service_->node.loop().want_turn();
  });
}

void Connection::take(std::string_view bytes) {
  if (!tls_) {
    input_.append(bytes);
    return parse();
  }
  if (tls_->established()) return taken(tls_->decrypt(bytes, input_).has_value());
  // While the TLS state is on a worker thread, only close() may be called.
  service_->handshakes->take(std::move(tls_), bytes,
                             [self = shared_from_this()](server::Handshakes::Step step) {
                               if (!self->socket_.is_open()) return;
                               self->tls_ = std::move(step.tls);
                               self->input_ += step.plain;
                               self->taken(step.result.has_value());
                               self->service_->node.loop().want_turn();
                             });
}

/// Continues after decrypted bytes have been added to the input.
void Connection::taken(bool fine) {
  const auto next = [this, fine] {
    if (!fine) return close();
    input_.empty() ? read() : parse();
  };
  std::string reply = std::exchange(tls_->outgoing(), {});
  if (reply.empty()) return next();
  transmit(std::move(reply), next);
}

void Connection::parse() {
  // Some clients send an empty line after a body (RFC 9112, 2.2).
  if (!parser_->got_some()) input_.erase(0, input_.find_first_not_of("\r\n"));
  error_code ec;
  while (!input_.empty() && !parser_->is_done()) {
    const std::size_t used = parser_->put(asio::buffer(input_), ec);
    input_.erase(0, used);
    if (ec || used == 0) break;
    if (parser_->is_header_done() && !header_seen_ && !on_header()) return;
  }
  if (ec == beast::error::need_more) ec = {};
  if (ec) return refuse(ec);
  if (parser_->is_header_done() && !header_seen_ && !on_header()) return;
  if (parser_->is_done()) return run();
  if (header_seen_ && parser_->chunked()) {
    // Chunk data has been taken, so the rest is an unfinished chunk size or trailer.
    if (input_.size() > kHeaderMax) return refuse(beast::error::header_limit);
    if (!admit_body(parser_->get().body().size())) return;
  }
  read();
}

void Connection::refuse(error_code ec) {
  if (ec == beast::error::body_limit)
    return refuse(error_response(
        413, "payload_too_large",
        fmt::format("the body is larger than {} bytes (management.http.max_body_size)",
                    body_max())));
  if (ec == beast::error::header_limit)
    return refuse(error_response(431, "header_too_large", "the header is larger than 16384 bytes"));
  refuse(error_response(400, "bad_request", "malformed HTTP"));
}

/// Answers a request that has not been read to its end. The connection cannot carry another one.
void Connection::refuse(Response response) {
  keep_alive_ = false;
  unread_ = true;
  parser_.reset();
  std::string().swap(input_);
  write(std::move(response));
}

/// Closing a socket with unread bytes resets the connection, and a client that is still sending
/// would never see the answer (RFC 9112, 9.6). The timer of the answer bounds the wait.
void Connection::discard_input() {
  socket_.async_wait(Socket::wait_read, [self = shared_from_this()](error_code ec) {
    if (ec || !self->service_->open) return self->close();
    std::array<char, kPieceBytes> bytes;
    const std::size_t got = self->socket_.read_some(asio::buffer(bytes), ec);
    if (ec != asio::error::would_block && (ec || got == 0)) return self->close();
    self->discard_input();
  });
}

/// Checks a body's size. A client without valid credentials may not send a large body. A chunked
/// body is checked as it grows. Returns false if the request has been answered, or if it waits for
/// the login.
bool Connection::admit_body(std::size_t bytes) {
  if (bytes <= kBodyUnauthenticatedMax) return true;
  if (!trusted_) {
    enum class Login : std::uint8_t { asked, answered, awaited };
    const auto login = std::make_shared<Login>(Login::asked);
    service_->trusts(described(), [self = shared_from_this(), login](const Result<void>& checked) {
      if (std::exchange(*login, Login::answered) == Login::awaited)
        return self->resume_body(checked);
      self->trusted_ = checked.has_value();
      if (!checked) self->refuse(refused_login(checked.error()));
    });
    if (std::exchange(*login, Login::awaited) == Login::asked || !trusted_) return false;
  }
  if (memory_.reserve_body(bytes, body_max())) return true;
  refuse(error_response(503, "unavailable", "too many large requests are under way; try again"));
  return false;
}

/// Continues with a large body after a login that was answered later.
void Connection::resume_body(const Result<void>& login) {
  if (!socket_.is_open() || !parser_) return;
  trusted_ = login.has_value();
  if (!login) return refuse(refused_login(login.error()));
  // A body of known length waits at its header, and a chunked one in its middle.
  if (parser_->chunked() || on_header()) parse();
  service_->node.loop().want_turn();
}

/// Handles the header before the body is read. Returns false if a response is sent first.
bool Connection::on_header() {
  header_seen_ = true;
  const auto& message = parser_->get();
  old_version_ = message.version() < 11;
  // The end of a body in another coding cannot be found (RFC 9112, 6.1 and 6.3).
  if (const auto coding = message.find(beast::field::transfer_encoding); coding != message.end()) {
    const bool only_chunked = message.count(beast::field::transfer_encoding) == 1 &&
                              boost::beast::iequals(coding->value(), "chunked");
    if (!only_chunked) {
      refuse(parser_->chunked()
                 ? error_response(501, "not_implemented", "the only transfer coding is chunked")
                 : error_response(400, "bad_request", "the last transfer coding must be chunked"));
      return false;
    }
  }
  if (!admit_body(static_cast<std::size_t>(parser_->content_length().value_or(0)))) return false;
  if (parser_->is_done() || old_version_ ||
      !beast::token_list(message[beast::field::expect]).exists("100-continue"))
    return true;
  static constexpr std::string_view kContinue = "HTTP/1.1 100 Continue\r\n\r\n";
  send(std::string(kContinue), [this] { parse(); });
  return false;
}

Request Connection::described() const {
  const auto& message = parser_->get();
  const auto text = [&message](auto field) {
    const auto value = message[field];
    return std::string(value.data(), value.size());
  };
  Request request;
  request.method = std::string(message.method_string());
  request.head = request.method == "HEAD";
  if (request.head) request.method = "GET";
  request.authorization = text(beast::field::authorization);
  request.cookie = text(beast::field::cookie);
  request.tls = service_->tls != nullptr;
  request.origin = text(beast::field::origin);
  request.fetch_site = text("Sec-Fetch-Site");
  request.is_from_script = !text("X-Requested-With").empty();
  request.host = text(beast::field::host);
  request.forwarded_host = text("X-Forwarded-Host");
  request.content_type = text(beast::field::content_type);
  request.gzip = takes_gzip(text(beast::field::accept_encoding));
  request.reason = text("X-Reason");
  request.loopback = loopback_;
  request.peer_host = peer_host_;
  return request;
}

void Connection::run() {
  Request request = described();
  keep_alive_ = parser_->keep_alive();
  chunked_ = !old_version_;
  asked_ = request;
  const auto target = parser_->get().target();
  if (!parse_target({target.data(), target.size()}, request))
    return write(error_response(400, "bad_request", "malformed path or query"));
  if (service_->takes_websockets &&
      beast::token_list(parser_->get()[beast::field::upgrade]).exists("websocket"))
    return upgrade(request);
  request.has_hung_up = [weak = weak_from_this()] {
    const auto self = weak.lock();
    return !self || !self->socket_.is_open() || server::has_hung_up(self->socket_.native_handle());
  };
  request.owe_answer = [weak = weak_from_this()](std::shared_ptr<const void> debt) {
    if (const auto self = weak.lock(); self && self->socket_.is_open())
      self->debt_ = std::move(debt);
  };
  request.is_given_up =
      server::has_hung_up_in_stall(socket_.native_handle(), service_->node.loop().running());
  if (request.is_given_up && !is_served_late(request))
    return write(error_response(
        503, "unavailable",
        "the client closed the connection while the node was stalled; nothing was changed"));
  request.body = std::move(parser_->get().body());
  timer_.cancel();
  serving_ = true;
  service_->handle(std::move(request), [self = shared_from_this()](Response response) {
    self->write(std::move(response));
  });
}

/// Gives the socket to the client ports, together with the request and the bytes behind it.
void Connection::upgrade(const Request& request) {
  auto protocol = websocket_protocol(service_->node, request);
  if (!protocol) {
    const bool missing = protocol.error().code == Errc::not_found;
    return write(error_response(missing ? 404 : 503, missing ? "Object Not Found" : "unavailable",
                                protocol.error().text));
  }
  const auto& message = parser_->get();
  std::string input =
      fmt::format("{} / HTTP/1.{}\r\n", std::string(message.method_string()), old_version_ ? 0 : 1);
  for (const auto& field : message)
    if (field.name() != beast::field::cookie)
      input +=
          fmt::format("{}: {}\r\n", std::string(field.name_string()), std::string(field.value()));
  input += "\r\n" + input_;
  hand_over_websocket(service_->node, request, std::move(*protocol), socket_, std::move(tls_),
                      input);
  close();
}

// ---- out ----------------------------------------------------------------------------------------

void Connection::write(Response response) {
  if (!socket_.is_open()) return;
  serving_ = false;
  memory_.release_body();
  // The answer to a change cannot be taken back, and the files of the page are no listings.
  if (asked_.method == "GET" && !response.lasting &&
      !memory_.count_answer(response.body.size(), false))
    response = error_response(503, "unavailable", kNoRoomForAnswer);
  asked_.gzip = asked_.gzip && memory_.may_compress();
  keep_alive_ = keep_alive_ && !last_;
  const auto& settings = service_->node.settings().http;
  for (auto& header : cors_headers(asked_, settings.cors_origins, settings.cors_max_age_s))
    response.headers.push_back(std::move(header));
  head_ = fmt::format(
      "HTTP/1.1 {} {}\r\nserver: Warren\r\ncache-control: {}\r\nx-content-type-options: "
      "nosniff\r\n",
      response.status,
      std::string(beast::obsolete_reason(static_cast<beast::status>(response.status))),
      response.lasting ? "public, max-age=31536000, immutable" : "no-cache");
  head_ += "date: " + http_date(service_->node.loop().wall_ms() / 1000) + "\r\n";
  if (response.gzip) head_ += "content-encoding: gzip\r\n";
  if (response.gzip || response.live) asked_.gzip = false;
  for (const auto& [name, value] : response.headers)
    head_.append(name).append(": ").append(value).append("\r\n");
  if (!response.body.empty() || response.more)
    head_ += "content-type: " + response.content_type + "\r\n";
  piece_ = std::move(response.body);
  more_ = std::move(response.more);
  if (response.status == 204) piece_.clear(), more_ = nullptr;
  if (more_) return go_on();
  if (response.status == 204) {
    end_head();
  } else {
    begin_body(true);
  }
  if (asked_.head) piece_.clear();
  send(std::exchange(head_, {}) + std::exchange(piece_, {}), [this] { answered(); });
}

/// Completes the header. A short answer has a Content-Length; a long one is chunked or ends when
/// the connection closes.
void Connection::begin_body(bool whole) {
  if (asked_.gzip && (piece_.size() >= kGzipFrom || !whole)) {
    gzip_ = std::make_unique<Deflater>();
    head_ += "content-encoding: gzip\r\nvary: accept-encoding\r\n";
  }
  if (whole && gzip_) {
    std::string packed;
    gzip_->add(piece_, true, packed);
    piece_ = std::move(packed);
    gzip_ = nullptr;
  }
  if (whole)
    head_ += fmt::format("content-length: {}\r\n", piece_.size());
  else if (chunked_)
    head_ += "transfer-encoding: chunked\r\n";
  else
    keep_alive_ = false;
  chunked_ = chunked_ && !whole;
  end_head();
}

/// A client of HTTP/1.0 waits for the connection to close unless it is told otherwise.
void Connection::end_head() {
  if (!keep_alive_) head_ += "connection: close\r\n";
  if (keep_alive_ && old_version_) head_ += "connection: keep-alive\r\n";
  head_ += "\r\n";
}

/// The next piece of a long answer, made in slices.
void Connection::go_on() {
  be_patient();
  service_->node.loop().background_tasks().add(
      "http answer", [self = shared_from_this()] { return self->fill(); });
}

/// Produces more of the answer. Returns false when there is enough for now.
bool Connection::fill() {
  if (!socket_.is_open()) return false;
  // The callback keeps the connection alive until it is closed.
  const Next next = more_(piece_, [self = shared_from_this()] {
    if (self->more_) self->go_on();
  });
  if (next == Next::more && piece_.size() < kPieceBytes) return true;
  if (next == Next::later) return false;
  const bool end = next == Next::end || asked_.head;
  if (!head_.empty()) begin_body(next == Next::end);
  std::string out = std::exchange(head_, {});
  if (asked_.head) piece_.clear(), gzip_ = nullptr, chunked_ = false;
  if (gzip_) {
    std::string packed;
    gzip_->add(piece_, end, packed);
    piece_ = std::move(packed);
  }
  if (chunked_ && !piece_.empty()) out += fmt::format("{:x}\r\n", piece_.size());
  out += piece_;
  if (chunked_ && !piece_.empty()) out += "\r\n";
  if (chunked_ && end) out += "0\r\n\r\n";
  piece_.clear();
  if (end) more_ = nullptr, gzip_ = nullptr;
  send(std::move(out), [this, end] { end ? answered() : go_on(); });
  return false;
}

void Connection::send(std::string bytes, std::function<void()> then) {
  if (tls_) {
    tls_->encrypt(bytes);
    bytes = std::exchange(tls_->outgoing(), {});
  }
  transmit(std::move(bytes), std::move(then));
}

void Connection::transmit(std::string bytes, std::function<void()> then) {
  sending_ = std::move(bytes);
  sent_ = 0;
  memory_.count_answer(sending_.size(), gzip_ != nullptr);
  send_some(std::move(then));
}

/// The connection is kept alive while `then` runs, so `then` may capture `this`.
void Connection::send_some(std::function<void()> then) {
  be_patient();
  socket_.async_write_some(
      asio::buffer(sending_.data() + sent_, sending_.size() - sent_),
      [self = shared_from_this(), then = std::move(then)](error_code ec, std::size_t put) {
        if (ec || (!self->service_->open && !self->debt_)) return self->close();
        self->sent_ += put;
        if (self->sent_ < self->sending_.size()) return self->send_some(then);
        std::string().swap(self->sending_);
        self->memory_.count_answer(0, self->gzip_ != nullptr);
        self->service_->node.loop().refresh();
        self->service_->places.heard(self.get(), self->service_->node.loop().steady_ms());
        then();
      });
}

void Connection::answered() {
  std::string().swap(piece_);
  if (std::exchange(debt_, nullptr)) service_->node.loop().want_turn();  // A stop may wait for it.
  if (!service_->open) return close();
  if (unread_ && !last_) {
    error_code ignored;
    socket_.shutdown(Socket::shutdown_send, ignored);
    return discard_input();
  }
  if (!keep_alive_) return close();
  next_request();
  service_->node.loop().want_turn();
}

}  // namespace warren::http
