#include "node/logins/ldap/server_socket.h"

#include <fmt/core.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <system_error>

namespace warren::logins::ldap {

namespace {

Error socket_error(int number) {
  return make_error(Errc::unavailable, std::generic_category().message(number));
}

/// The probes keep an idle connection open in firewalls, and end one that has been dropped.
void set_tcp_options(int fd) {
  const int on = 1, idle_seconds = 30, interval_seconds = 5, probes = 3;
  ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  ::setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_seconds, sizeof idle_seconds);
  ::setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval_seconds, sizeof interval_seconds);
  ::setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof probes);
  ::setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
}

std::string openssl_reason() {
  const unsigned long code = ERR_get_error();
  ERR_clear_error();
  if (ERR_SYSTEM_ERROR(code)) return std::generic_category().message(ERR_GET_REASON(code));
  const char* reason = ERR_reason_error_string(code);
  return reason == nullptr ? "unknown error" : reason;
}

Error wrong_tls_option(std::string_view name, std::string_view value) {
  return make_error(Errc::invalid_argument,
                    fmt::format("auth_ldap.ssl_options.{}: {} cannot be used: {}", name, value,
                                openssl_reason()));
}

/// OpenSSL would ask on the terminal without this function.
int give_key_password(char* buffer, int size, int /*writing*/, void* password) {
  if (password == nullptr) return 0;
  return static_cast<int>(
      static_cast<std::string*>(password)->copy(buffer, static_cast<std::size_t>(size)));
}

Result<void> load_own_certificate(SSL_CTX* context, const config::ClientTls& tls) {
  if (tls.cert_file.empty()) return {};
  if (SSL_CTX_use_certificate_chain_file(context, tls.cert_file.c_str()) != 1)
    return wrong_tls_option("certfile", tls.cert_file);
  std::string password = tls.key_password;
  const std::string& key_file = tls.key_file.empty() ? tls.cert_file : tls.key_file;
  SSL_CTX_set_default_passwd_cb(context, give_key_password);
  SSL_CTX_set_default_passwd_cb_userdata(context, &password);
  const int loaded = SSL_CTX_use_PrivateKey_file(context, key_file.c_str(), SSL_FILETYPE_PEM);
  SSL_CTX_set_default_passwd_cb_userdata(context, nullptr);
  if (loaded != 1) return wrong_tls_option("keyfile", key_file);
  return {};
}

Result<void> limit_ciphers(SSL_CTX* context, const std::vector<std::string>& names) {
  std::string of_tls12, of_tls13;
  for (const std::string& name : names) {
    std::string& list = name.starts_with("TLS_") ? of_tls13 : of_tls12;
    list += (list.empty() ? "" : ":") + name;
  }
  if (!of_tls12.empty() && SSL_CTX_set_cipher_list(context, of_tls12.c_str()) != 1)
    return wrong_tls_option("ciphers", of_tls12);
  if (!of_tls13.empty() && SSL_CTX_set_ciphersuites(context, of_tls13.c_str()) != 1)
    return wrong_tls_option("ciphers", of_tls13);
  return {};
}

}  // namespace

Result<TlsContext> make_tls_context(const config::ClientTls& tls) {
  ERR_clear_error();
  TlsContext owner(SSL_CTX_new(TLS_client_method()), SSL_CTX_free);
  SSL_CTX* context = owner.get();
  if (context == nullptr) return make_error(Errc::internal, openssl_reason());
  SSL_CTX_set_min_proto_version(context, tls.allow_tls12 ? TLS1_2_VERSION : TLS1_3_VERSION);
  SSL_CTX_set_max_proto_version(context, tls.allow_tls13 ? TLS1_3_VERSION : TLS1_2_VERSION);
  SSL_CTX_set_verify(context, tls.verify_peer ? SSL_VERIFY_PEER : SSL_VERIFY_NONE, nullptr);
  if (tls.depth) SSL_CTX_set_verify_depth(context, *tls.depth);
  if (!tls.ca_file.empty()) {
    if (SSL_CTX_load_verify_file(context, tls.ca_file.c_str()) != 1)
      return wrong_tls_option("cacertfile", tls.ca_file);
  } else if (tls.verify_peer) {
    SSL_CTX_set_default_verify_paths(context);
  }
  if (const auto done = load_own_certificate(context, tls); !done) return done.error();
  if (const auto done = limit_ciphers(context, tls.ciphers); !done) return done.error();
  return owner;
}

ServerSocket::~ServerSocket() {
  SSL_free(tls_);
  if (fd_ >= 0) ::close(fd_);
}

void ServerSocket::set_time_limit(std::optional<std::int64_t> ms) {
  deadline_.reset();
  if (ms) deadline_ = Clock::now() + std::chrono::milliseconds(*ms);
}

Result<void> ServerSocket::wait_for(short events) const {
  constexpr std::int64_t kLongestPollMs = 60'000;
  while (true) {
    const std::int64_t left_ms =
        deadline_ ? std::chrono::ceil<std::chrono::milliseconds>(*deadline_ - Clock::now()).count()
                  : kLongestPollMs;
    if (left_ms <= 0) return make_error(Errc::timeout, "no answer within the time limit");
    std::array<pollfd, 2> watched{{{fd_, events, 0}, {cancel_fd_, POLLIN, 0}}};
    const int ready =
        ::poll(watched.data(), watched.size(), static_cast<int>(std::min(left_ms, kLongestPollMs)));
    if (ready < 0 && errno != EINTR) return socket_error(errno);
    if (watched[1].revents != 0) return make_error(Errc::cancelled, "the node is stopping");
    if (ready > 0) return {};
  }
}

Result<void> ServerSocket::connect(const std::string& host, std::uint16_t port,
                                   std::optional<std::int64_t> limit_ms) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* first = nullptr;
  if (const int status = ::getaddrinfo(host.c_str(), std::to_string(port).c_str(), &hints, &first))
    return make_error(Errc::unavailable, ::gai_strerror(status));
  const std::shared_ptr<addrinfo> addresses(first, ::freeaddrinfo);
  Result<void> outcome;
  for (const addrinfo* address = first; address != nullptr; address = address->ai_next) {
    if (fd_ >= 0) ::close(fd_);
    set_time_limit(limit_ms);
    fd_ = ::socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    const bool begun = fd_ >= 0 && (::connect(fd_, address->ai_addr, address->ai_addrlen) == 0 ||
                                    errno == EINPROGRESS);
    outcome = begun ? wait_for(POLLOUT) : Result<void>(socket_error(errno));
    if (!outcome) continue;
    int failure = 0;
    socklen_t size = sizeof failure;
    ::getsockopt(fd_, SOL_SOCKET, SO_ERROR, &failure, &size);
    if (failure == 0) break;
    outcome = socket_error(failure);
  }
  if (outcome) set_tcp_options(fd_);
  return outcome;
}

Result<void> ServerSocket::wait_to_repeat(long status, short events) const {
  const int number = errno;
  const Error closed = make_error(Errc::unavailable, "the server closed the connection");
  if (tls_ == nullptr) {
    if (status == 0) return closed;
    if (number != EAGAIN && number != EINTR) return socket_error(number);
    return wait_for(events);
  }
  const int kind = SSL_get_error(tls_, static_cast<int>(status));
  if (kind == SSL_ERROR_WANT_READ) return wait_for(POLLIN);
  if (kind == SSL_ERROR_WANT_WRITE) return wait_for(POLLOUT);
  if (kind != SSL_ERROR_SSL) return closed;
  std::string reason = "TLS failed: " + openssl_reason();
  const long verdict = SSL_get_verify_result(tls_);
  if (verdict != X509_V_OK && SSL_get_verify_mode(tls_) != SSL_VERIFY_NONE)
    reason += fmt::format(" ({})", X509_verify_cert_error_string(verdict));
  return make_error(Errc::unavailable, reason);
}

Result<void> ServerSocket::start_tls(const TlsContext& context, const std::string& name) {
  tls_ = SSL_new(context.get());
  if (tls_ == nullptr || SSL_set_fd(tls_, fd_) != 1)
    return make_error(Errc::internal, openssl_reason());
  if (X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(tls_), name.c_str()) != 1) {
    std::string indicated = name;
    SSL_ctrl(tls_, SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, indicated.data());
    if (SSL_set1_host(tls_, name.c_str()) != 1) return make_error(Errc::internal, openssl_reason());
  }
  while (true) {
    ERR_clear_error();
    const int status = SSL_connect(tls_);
    if (status == 1) return {};
    if (auto ready = wait_to_repeat(status, POLLIN); !ready) return ready;
  }
}

Result<std::size_t> ServerSocket::read(std::span<char> buffer) {
  while (true) {
    ERR_clear_error();
    const long count = tls_ == nullptr
                           ? ::recv(fd_, buffer.data(), buffer.size(), 0)
                           : SSL_read(tls_, buffer.data(), static_cast<int>(buffer.size()));
    if (count > 0) return static_cast<std::size_t>(count);
    if (const auto ready = wait_to_repeat(count, POLLIN); !ready) return ready.error();
  }
}

Result<std::size_t> ServerSocket::write(std::span<const char> bytes) {
  while (true) {
    ERR_clear_error();
    const long count = tls_ == nullptr
                           ? ::send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL)
                           : SSL_write(tls_, bytes.data(), static_cast<int>(bytes.size()));
    if (count > 0) return static_cast<std::size_t>(count);
    if (const auto ready = wait_to_repeat(count, POLLOUT); !ready) return ready.error();
  }
}

}  // namespace warren::logins::ldap
