#include "node/perf/tls_stream.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <csignal>

namespace warren::perf {

namespace {

constexpr std::size_t kTlsRecordBytes = 16 << 10;

Error tls_error(const std::string& what) {
  const char* reason = ERR_reason_error_string(ERR_get_error());
  return make_error(Errc::unavailable, reason == nullptr ? what : what + ": " + reason);
}

int as_tls_size(std::size_t size) { return static_cast<int>(std::min<std::size_t>(size, INT_MAX)); }

}  // namespace

void TlsStream::Free::operator()(ssl_st* ssl) const { SSL_free(ssl); }

Result<TlsStream> TlsStream::start(int socket, const std::string& host,
                                   const std::string& ca_file) {
  std::signal(SIGPIPE, SIG_IGN);  // OpenSSL writes without MSG_NOSIGNAL.
  const std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)> context(SSL_CTX_new(TLS_client_method()),
                                                                  &SSL_CTX_free);
  if (!context) return tls_error("cannot set up TLS");
  if (ca_file.empty()) {
    SSL_CTX_set_default_verify_paths(context.get());
  } else if (SSL_CTX_load_verify_file(context.get(), ca_file.c_str()) != 1) {
    return tls_error("cannot read a CA certificate from " + ca_file);
  }
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  SSL_CTX_set_mode(context.get(),
                   SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);

  TlsStream stream;
  stream.ssl_.reset(SSL_new(context.get()));
  SSL* ssl = stream.ssl_.get();
  if (ssl == nullptr || SSL_set_fd(ssl, socket) != 1) return tls_error("cannot set up TLS");
  const bool is_address = X509_VERIFY_PARAM_set1_ip_asc(SSL_get0_param(ssl), host.c_str()) == 1;
  if (!is_address &&
      (SSL_set1_host(ssl, host.c_str()) != 1 || SSL_set_tlsext_host_name(ssl, host.c_str()) != 1))
    return tls_error("cannot use " + host + " as a TLS server name");
  ERR_clear_error();
  if (SSL_connect(ssl) == 1) return stream;
  if (const long verdict = SSL_get_verify_result(ssl); verdict != X509_V_OK)
    return make_error(Errc::unavailable, "the certificate of " + host + " was refused: " +
                                             X509_verify_cert_error_string(verdict));
  return tls_error("the TLS handshake with " + host + " failed");
}

ssize_t TlsStream::send(const char* bytes, std::size_t size) {
  const int sent = SSL_write(ssl_.get(), bytes, as_tls_size(size));
  return sent > 0 ? sent : failure(sent);
}

ssize_t TlsStream::receive(char* bytes, std::size_t room, bool blocking) {
  std::size_t total = 0;
  while (room - total >= kTlsRecordBytes) {
    const int got = SSL_read(ssl_.get(), bytes + total, as_tls_size(room - total));
    if (got <= 0) return total > 0 ? static_cast<ssize_t>(total) : failure(got);
    total += static_cast<std::size_t>(got);
    if (blocking) break;
  }
  return static_cast<ssize_t>(total);
}

ssize_t TlsStream::failure(int result) {
  const int why = SSL_get_error(ssl_.get(), result);
  errno = why == SSL_ERROR_WANT_READ || why == SSL_ERROR_WANT_WRITE ? EAGAIN : ECONNRESET;
  return -1;
}

}  // namespace warren::perf
