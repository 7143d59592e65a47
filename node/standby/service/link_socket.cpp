#include "node/standby/service/link_socket.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstring>
#include <utility>

#include "base/bytes.h"

namespace warren::server {
namespace {

constexpr std::string_view kLinkIdentity = "warren-standby-1";
constexpr std::size_t kLinkRecordBytes = 16 << 10;
constexpr int kLinkRecordsPerTurn = 16;  // about 0.2 ms of encryption
constexpr std::chrono::milliseconds kLinkHeartbeat{500};

/// No certificate is trusted or offered, so a handshake without the key fails. Returns null after a
/// failure.
std::shared_ptr<net::TlsContext> make_link_context(net::TlsRole role) {
  const auto context =
      net::TlsContext::make({.role = role,
                             .verify_peer = role == net::TlsRole::client,
                             .versions = {"tlsv1.3"},
                             .ciphers = {std::string("TLS_AES_128_GCM_SHA256"),
                                         std::string("TLS_CHACHA20_POLY1305_SHA256")},
                             .preshared = true});
  return context ? *context : nullptr;
}

}  // namespace

LinkSocket::LinkSocket(Loop& loop, std::string key, standby::Channel::Events events)
    : loop_(loop),
      key_{std::string(kLinkIdentity), std::move(key)},
      events_(std::move(events)),
      socket_(loop.io()),
      timer_(loop.io()),
      heard_at_(loop.steady_ms()) {}

// ---- opening and closing ------------------------------------------------------------------------

void LinkSocket::dial(const standby::Address& address) {
  dials_ = true;
  watch();
  dialler_.dial(
      socket_.get_executor(), {.host = address.host, .port = address.port, .proves_identity = true},
      [this](Result<net::Socket> socket) { shared_from_this()->on_dialled(std::move(socket)); });
}

void LinkSocket::on_dialled(Result<net::Socket> socket) {
  if (socket) {
    socket_ = std::move(*socket);
    return begin_tls();
  }
  std::string why = socket.error().text;
  if (socket.error().code == Errc::not_found) why = "the host name does not resolve";
  if (socket.error().code == Errc::unavailable)
    why =
        "connection refused (the node is down, or its cluster has no standby credential, or this "
        "is not its warren.standby.port)";
  fail(make_error(Errc::unavailable, why));
}

void LinkSocket::accept(net::Socket socket) {
  socket_ = std::move(socket);
  watch();
  begin_tls();
}

void LinkSocket::begin_tls() {
  static const auto client = make_link_context(net::TlsRole::client);
  static const auto server = make_link_context(net::TlsRole::server);
  if (!client || !server) return;  // the connection ends as a time-out
  ssl_ = (dials_ ? client : server)->open(key_);
  SSL_set_mode(ssl_.get(), SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  SSL_set_fd(ssl_.get(), socket_.native_handle());
  work_soon();
}

void LinkSocket::watch() {
  timer_.expires_after(kLinkHeartbeat);
  timer_.async_wait([self = shared_from_this()](const boost::system::error_code& cancelled) {
    if (cancelled || self->closed_) return;
    self->loop_.refresh();
    self->work();  // this process may have been paused while bytes arrived
    if (self->loop_.steady_ms() - self->heard_at_ > kSilenceMs)
      self->fail(make_error(Errc::timeout, fmt::format("no answer for {} s", kSilenceMs / 1000)));
    if (self->closed_) return;
    if (self->established_ && self->output_.empty()) self->send({}, {});
    self->watch();
  });
}

void LinkSocket::close() {
  closed_ = true;
  dialler_.cancel();
  boost::system::error_code ignored;
  socket_.close(ignored);
  timer_.cancel();
}

void LinkSocket::fail(const Error& why) {
  if (closed_) return;
  close();
  events_.closed(why);
}

// ---- bytes --------------------------------------------------------------------------------------

void LinkSocket::send(std::string head, std::string bytes) {
  if (closed_) return;
  std::string first;
  ByteWriter(first).u32(static_cast<std::uint32_t>(head.size() + bytes.size()));
  first += std::exchange(head, {});
  if (bytes.size() < kLinkRecordBytes) first += std::exchange(bytes, {});
  output_.push_back(std::move(first));
  if (!bytes.empty()) output_.push_back(std::move(bytes));
  work_soon();
}

void LinkSocket::work_soon() {
  if (std::exchange(posted_, true)) return;
  loop_.post([self = shared_from_this()] {
    self->posted_ = false;
    self->loop_.refresh();
    self->work();
  });
}

void LinkSocket::work() {
  if (closed_ || ssl_ == nullptr) return;
  if (!established_) {
    ERR_clear_error();
    if (const int result = SSL_do_handshake(ssl_.get()); result != 1) return wait_or_fail(result);
    if (SSL_session_reused(ssl_.get()) != 1)
      return fail(make_error(Errc::unauthenticated, "the other side has not used the credential"));
    established_ = true;
    heard_at_ = loop_.steady_ms();
  }
  bool reads = true, writes = true;
  for (int n = 0; n < kLinkRecordsPerTurn && (reads || writes); ++n) {
    writes = writes && write_some();
    reads = reads && read_some();
  }
  if (reads || writes) work_soon();
}

bool LinkSocket::write_some() {
  if (closed_ || output_.empty()) return false;
  const std::string_view piece = std::string_view(output_.front()).substr(sent_, kLinkRecordBytes);
  ERR_clear_error();
  const int result = SSL_write(ssl_.get(), piece.data(), static_cast<int>(piece.size()));
  if (result <= 0) return wait_or_fail(result), false;
  sent_ += static_cast<std::size_t>(result);
  if (sent_ == output_.front().size()) {
    output_.pop_front();
    sent_ = 0;
  }
  return true;
}

bool LinkSocket::read_some() {
  if (closed_) return false;
  std::array<char, kLinkRecordBytes> plain;
  ERR_clear_error();
  const int result = SSL_read(ssl_.get(), plain.data(), static_cast<int>(plain.size()));
  if (result <= 0) return wait_or_fail(result), false;
  heard_at_ = loop_.steady_ms();
  take({plain.data(), static_cast<std::size_t>(result)});
  return true;
}

void LinkSocket::take(std::string_view plain) {
  const auto fill = [&plain](std::string& buffer, std::size_t size) {
    const std::string_view part = plain.substr(0, size - buffer.size());
    buffer += part;
    plain.remove_prefix(part.size());
    return buffer.size() == size;
  };
  while (!closed_ && fill(length_, sizeof(std::uint32_t))) {
    const std::size_t size = load_be<std::uint32_t>(length_.data());
    if (size > kFrameBytesMax) return fail(make_error(Errc::corruption, "a frame is too large"));
    frame_.reserve(size);
    if (!fill(frame_, size)) return;
    length_.clear();
    if (size != 0) events_.frame(std::exchange(frame_, {}));  // an empty frame is a heartbeat
  }
}

void LinkSocket::wait_or_fail(int result) {
  const int reason = SSL_get_error(ssl_.get(), result);
  if (reason != SSL_ERROR_WANT_READ && reason != SSL_ERROR_WANT_WRITE) return fail(tls_failure());
  const bool to_read = reason == SSL_ERROR_WANT_READ;
  if (std::exchange(to_read ? awaits_read_ : awaits_write_, true)) return;
  socket_.async_wait(to_read ? net::Socket::wait_read : net::Socket::wait_write,
                     [self = shared_from_this(), to_read](const boost::system::error_code&) {
                       (to_read ? self->awaits_read_ : self->awaits_write_) = false;
                       self->loop_.refresh();
                       self->work();
                     });
}

Error LinkSocket::tls_failure() const {
  const int reason = ERR_GET_REASON(ERR_peek_error());
  ERR_clear_error();
  if (established_) return make_error(Errc::unavailable, "the connection was closed");
  if (reason == SSL_R_BINDER_DOES_NOT_VERIFY || reason == SSL_R_SSLV3_ALERT_ILLEGAL_PARAMETER ||
      reason == SSL_R_TLSV1_ALERT_DECRYPT_ERROR)
    return make_error(Errc::unauthenticated,
                      "wrong credential: it belongs to another cluster, or has been replaced");
  return make_error(Errc::unavailable, dials_ ? "this is not the warren.standby.port of a node"
                                              : "it does not speak the standby protocol");
}

}  // namespace warren::server
