#include "node/bridges/socket_link.h"

#include <fmt/format.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <utility>

#include "base/net/certificates_in_use.h"
#include "node/bridges/local_link.h"

namespace warren::server {

namespace {

constexpr std::size_t kReadMax = 64 << 10;
constexpr std::size_t kLinkPieces = 64;
constexpr std::size_t kLinkAheadMax = 256 << 10;  // not yet sent
constexpr std::uint32_t kConnectMs = 60'000, kConnectMsMax = 600'000;
// A former broker may still accept messages at the old address. The link therefore waits for the
// second name server, which the resolver asks after 5 s.
constexpr std::chrono::milliseconds kNameWait{6'000};

net::TlsOptions tls_settings(const shovel::Uri& uri) {
  net::TlsOptions out;
  out.many_connections = true;
  out.ca_file = uri.option("cacertfile");
  out.cert_file = uri.option("certfile");
  out.key_file = uri.option("keyfile");
  out.key_password = uri.option("password");
  out.verify_peer = uri.verifies_peer();
  out.versions = config::split_list(uri.option("versions"), ',');
  out.ciphers = config::split_list(uri.option("ciphers"), ',');
  out.depth = static_cast<int>(uri.number("depth", 10, 100));
  return out;
}

/// With server_name_indication=disable, no name is sent, and the certificate must name the host.
net::TlsSession open_link_session(const net::TlsContext& context, const shovel::Uri& uri) {
  const std::string name = uri.option("server_name_indication");
  const bool is_disabled = name == "disable";
  net::TlsSession session = context.open(name.empty() || is_disabled ? uri.host : name);
  if (is_disabled) net::omit_server_name(session.get());
  return session;
}

std::string handshake_failure_text(const Error& error) {
  if (error.text.find("certificate verify failed") == std::string::npos) return error.text;
  return error.text +
         "; the option cacertfile names the server's authority. In the URI of a shovel or an "
         "upstream, server_name_indication sets the expected name, and verify=verify_none accepts "
         "any server";
}

}  // namespace

SocketLink::SocketLink(SocketShared& shared, LinkUser& user, shovel::Uri uri)
    : shared_(shared),
      user_(&user),
      uri_(std::move(uri)),
      socket_(shared.loop.io().get_executor()),
      began_(shared.loop.running_ms()) {}

void SocketLink::begin() {
  const std::chrono::milliseconds limit(
      uri_.number("connection_timeout", kConnectMs, kConnectMsMax));
  dialler_.dial(
      socket_.get_executor(), {uri_.host, uri_.port, std::min(kNameWait, limit / 2)},
      [this](Result<Socket> socket) { shared_from_this()->on_dialled(std::move(socket)); });
}

void SocketLink::on_dialled(Result<Socket> socket) {
  shared_.loop.refresh();
  if (!socket) {
    const Error& error = socket.error();
    return fail(error.code == Errc::not_found ? error.text : "no connection: " + error.text);
  }
  socket_ = std::move(*socket);
  uri_.tls ? begin_tls() : connected();
}

void SocketLink::connected() {
  open_ = true;
  user_->on_connected();
  write_some();
  wait_readable();
}

// ---- TLS ----------------------------------------------------------------------------------------

/// Certificates are loaded on a background thread, because a CA file takes milliseconds.
void SocketLink::begin_tls() {
  shared_.loop.background().run([self = shared_from_this(), settings = tls_settings(uri_)] {
    auto context = net::TlsContext::make(settings);
    for (const std::string& path : {settings.cert_file, settings.ca_file})
      net::CertificatesInUse::of_process().add(self, {path});
    return [self, context = std::move(context), settings] {
      if (self->user_ == nullptr) return;
      if (!context) return self->fail(context.error().text);
      if (!settings.verify_peer)
        self->shared_.broker.log().warning(
            LogArea::connection,
            "{} does not check the certificate of {}, because of the option verify=verify_none",
            self->user_->noun(), self->uri_.shown);
      self->tls_ = std::make_unique<TlsFilter>(open_link_session(**context, self->uri_));
      self->shake_hands({});
    };
  });
}

void SocketLink::shake_hands(std::string_view ciphertext) {
  shared_.handshakes.take(std::move(tls_), ciphertext,
                          [self = shared_from_this()](Handshakes::Step step) {
                            if (self->user_ == nullptr) return;
                            self->tls_ = std::move(step.tls);
                            self->write_some();  // includes a final TLS alert
                            if (self->user_ == nullptr) return;
                            if (!step.result)
                              return self->fail(handshake_failure_text(step.result.error()));
                            if (!self->tls_->established()) return self->wait_readable();
                            self->connected();
                            if (!step.plain.empty() && self->user_ != nullptr)
                              self->user_->on_bytes(step.plain);
                          });
}

// ---- reading ------------------------------------------------------------------------------------

void SocketLink::wait_readable() {
  if (reading_ || user_ == nullptr) return;
  reading_ = true;
  socket_.async_wait(Socket::wait_read, [self = shared_from_this()](boost::system::error_code ec) {
    self->reading_ = false;
    if (ec || self->user_ == nullptr) return;
    self->shared_.loop.refresh();
    self->on_readable();
  });
}

void SocketLink::on_readable() {
  if (open_ && !user_->reads()) return;  // receive() resumes reading
  const LongTurns::Watch watch(shared_.loop.long_turns(), user_->cause());
  char* buffer = shared_.buffer.data();
  const ssize_t n = ::recv(socket_.native_handle(), buffer, kReadMax, MSG_DONTWAIT);
  if (n < 0 && (errno == EAGAIN || errno == EWOULDBLOCK || errno == EINTR)) return wait_readable();
  if (n <= 0)
    return fail(n == 0 ? "the broker closed the connection"
                       : fmt::format("the connection broke: {}", std::strerror(errno)));
  const std::string_view bytes(buffer, static_cast<std::size_t>(n));
  if (!uri_.tls) {
    user_->on_bytes(bytes);
    return wait_readable();
  }
  if (!tls_->established()) return shake_hands(bytes);
  std::string plain;
  const auto result = tls_->decrypt(bytes, plain);
  if (!plain.empty()) user_->on_bytes(plain);
  if (user_ == nullptr) return;
  if (!result) return fail(result.error().text);
  wait_readable();
}

void SocketLink::receive() {
  if (open_) wait_readable();
}

// ---- writing ------------------------------------------------------------------------------------

void SocketLink::send() {
  if (open_ && !writing_) write_some();
}

bool SocketLink::write(std::string_view bytes, std::size_t& sent) {
  const ssize_t n =
      ::send(socket_.native_handle(), bytes.data(), bytes.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  sent = n > 0 ? static_cast<std::size_t>(n) : 0;
  return n > 0;  // a broken connection is found by reading
}

void SocketLink::write_some() {
  while (user_ != nullptr && socket_.is_open()) {
    amqp::Output* output = open_ ? user_->output() : nullptr;
    std::array<std::string_view, kLinkPieces> pieces;
    std::size_t sent = 0;
    if (tls_ != nullptr) {
      if (output != nullptr && tls_->outgoing().size() < kLinkAheadMax)
        tls_->encrypt(*output, kLinkAheadMax);
      std::string& outgoing = tls_->outgoing();
      if (outgoing.empty()) return;
      if (!write(outgoing, sent)) return wait_writable();
      outgoing.erase(0, sent);
      continue;
    }
    if (output == nullptr || output->gather({pieces.data(), 1}) == 0) return;
    if (!write(pieces[0], sent)) return wait_writable();
    output->consume(sent);
  }
}

void SocketLink::wait_writable() {
  if (writing_ || user_ == nullptr) return;
  writing_ = true;
  socket_.async_wait(Socket::wait_write, [self = shared_from_this()](boost::system::error_code ec) {
    self->writing_ = false;
    if (ec || self->user_ == nullptr) return;
    self->shared_.loop.refresh();
    self->write_some();
  });
}

// ---- time-outs and closing ----------------------------------------------------------------------

void SocketLink::tick() {
  const Millis most = uri_.number("connection_timeout", kConnectMs, kConnectMsMax);
  if (user_ != nullptr && !open_ && shared_.loop.running_ms() - began_ > most)
    fail(fmt::format("no connection within {} s", most / 1000));
}

void SocketLink::fail(const std::string& why) {
  LinkUser* user = std::exchange(user_, nullptr);
  end();
  user->on_failed(why);
}

void SocketLink::close() {
  if (user_ == nullptr) return;
  if (!writing_) write_some();
  user_ = nullptr;
  end();
}

void SocketLink::end() {
  boost::system::error_code ignored;
  dialler_.cancel();
  socket_.shutdown(Socket::shutdown_both, ignored);
  socket_.close(ignored);
}

std::shared_ptr<ShovelLink> open_link(SocketShared& shared, LinkUser& user, const shovel::Uri& uri,
                                      const std::string& name) {
  if (uri.is_here()) {
    auto link = std::make_shared<LocalLink>(shared, user, uri, name);
    link->begin();
    return link;
  }
  auto link = std::make_shared<SocketLink>(shared, user, uri);
  link->begin();
  return link;
}

}  // namespace warren::server
