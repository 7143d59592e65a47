#include "cluster/transport/peers/direct_tls.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <utility>

#include "base/net/blocking_socket.h"
#include "cluster/transport/auth/crypto.h"
#include "cluster/transport/sockets/tls_options.h"

namespace warren::transport {
namespace {

constexpr std::string_view kExporterLabel = "EXPERIMENTAL warren direct connection";

Error direct_tls_error(const char* why) {
  return make_error(Errc::unavailable, std::string("TLS: ") + why);
}

/// The proofs cover key material of this TLS connection, so they cannot be relayed to another one.
Result<> exchange_tls_proofs(net::BlockingSocket& socket, net::TlsRole role,
                             std::string_view secret) {
  const std::string material = socket.tls()->export_key(kExporterLabel, 32);
  if (material.empty()) return direct_tls_error("there is no key material");
  for (const net::TlsRole speaker : {net::TlsRole::client, net::TlsRole::server}) {
    const std::string proof =
        hmac_sha256(secret, material + (speaker == net::TlsRole::client ? "opener" : "acceptor"));
    if (speaker == role) {
      if (auto sent = socket.write(proof); !sent) return sent;
      continue;
    }
    std::string heard(proof.size(), '\0');
    if (const auto got = socket.read(heard); !got) return got.error();
    if (!equal_secret(heard, proof))
      return direct_tls_error("the connection does not belong to the session");
  }
  return {};
}

net::TlsOptions direct_tls_options(net::TlsRole role) {
  // No authority is loaded, so the client refuses a server that shows a certificate.
  return {.role = role,
          .verify_peer = role == net::TlsRole::client,
          .versions = {"tlsv1.3"},
          .ciphers = {"TLS_AES_128_GCM_SHA256"},
          .preshared = true};
}

/// Blocks until the handshake has ended or the socket is shut down.
DirectTlsHandshake::Outcome establish_direct_tls(int fd, net::TlsRole role, const DirectKey& key) {
  if (key.secret.empty()) return direct_tls_error("the session has ended");
  const auto context = net::TlsContext::make(direct_tls_options(role));
  if (!context) return context.error();
  net::BlockingSocket socket;
  socket.adopt(::fcntl(fd, F_DUPFD_CLOEXEC, 0));
  // TLS 1.3 has no renegotiation, so OpenSSL needs the key only during this function.
  const net::PresharedKey shared{"warren", hmac_sha256(key.secret, "pre-shared key")};
  net::TlsSession session = (*context)->open(shared);
  if (auto done = socket.start_tls(std::move(session)); !done) return done.error();
  if (auto done = exchange_tls_proofs(socket, role, key.secret); !done) return done.error();
  if (socket.has_unread()) return direct_tls_error("data came before the handshake ended");
  return std::shared_ptr<net::TlsFilter>(std::move(socket.tls()));
}

}  // namespace

DirectTlsHandshake::DirectTlsHandshake(int fd, net::TlsRole role, DirectKey key,
                                       std::function<void(Outcome)> done)
    : fd_(::fcntl(fd, F_DUPFD_CLOEXEC, 0)),
      thread_([this, role, key = std::move(key), done = std::move(done)] {
        Outcome outcome = establish_direct_tls(fd_, role, key);
        ended_ = true;
        done(std::move(outcome));
      }) {}

DirectTlsHandshake::~DirectTlsHandshake() {
  if (!ended_) ::shutdown(fd_, SHUT_RDWR);
  thread_.join();
  if (fd_ >= 0) ::close(fd_);
}

}  // namespace warren::transport
