#include "node/perf/tls_stream.h"

#include <openssl/ssl.h>
#include <openssl/x509.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <csignal>

namespace warren::perf {

namespace {

constexpr std::size_t kTlsRecordBytes = 16 << 10;

int as_tls_size(std::size_t size) { return static_cast<int>(std::min<std::size_t>(size, INT_MAX)); }

}  // namespace

Result<TlsStream> TlsStream::start(int socket, const std::string& host,
                                   const std::string& ca_file) {
  std::signal(SIGPIPE, SIG_IGN);  // OpenSSL writes without MSG_NOSIGNAL.
  const auto context = net::TlsContext::make({.ca_file = ca_file, .verify_peer = true});
  if (!context)
    return make_error(Errc::unavailable,
                      "cannot read a CA certificate from " + ca_file + ": " + context.error().text);
  TlsStream stream;
  stream.ssl_ = (*context)->open(host);
  SSL* ssl = stream.ssl_.get();
  SSL_set_mode(ssl, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
  SSL_set_fd(ssl, socket);
  if (SSL_connect(ssl) == 1) return stream;
  if (const long verdict = SSL_get_verify_result(ssl); verdict != X509_V_OK)
    return make_error(Errc::unavailable, "the certificate of " + host + " was refused: " +
                                             X509_verify_cert_error_string(verdict));
  return make_error(Errc::unavailable,
                    "the TLS handshake with " + host + " failed: " + net::tls_failure_reason());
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
