#include "cluster/transport/peers/direct_tls.h"

#include <fcntl.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <utility>

#include "cluster/transport/auth/crypto.h"
#include "cluster/transport/sockets/tls_files.h"

namespace warren::transport {
namespace {

constexpr std::size_t kTlsRecordBytes = 16 << 10;
constexpr std::string_view kExporterLabel = "EXPERIMENTAL warren direct connection";

Error direct_tls_error(const char* otherwise) {
  const char* reason = ERR_reason_error_string(ERR_peek_error());
  ERR_clear_error();
  return make_error(Errc::unavailable, std::string("TLS: ") + (reason ? reason : otherwise));
}

/// A BIO on DirectTls::Buffers. OpenSSL's memory BIOs would copy every byte once more.
const BIO_METHOD* buffers_bio_method() {
  static const BIO_METHOD* const method = [] {
    BIO_METHOD* made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "direct");
    BIO_meth_set_read(made, [](BIO* bio, char* into, int size) {
      std::string_view& incoming = static_cast<DirectTls::Buffers*>(BIO_get_data(bio))->incoming;
      BIO_clear_retry_flags(bio);
      if (incoming.empty()) {
        BIO_set_retry_read(bio);
        return -1;
      }
      const std::size_t n = incoming.copy(into, static_cast<std::size_t>(size));
      incoming.remove_prefix(n);
      return static_cast<int>(n);
    });
    BIO_meth_set_write(made, [](BIO* bio, const char* bytes, int size) {
      auto* buffers = static_cast<DirectTls::Buffers*>(BIO_get_data(bio));
      buffers->outgoing.append(bytes, static_cast<std::size_t>(size));
      return size;
    });
    BIO_meth_set_ctrl(
        made, [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
    return made;
  }();
  return method;
}

/// After a send or recv that returned `result`: waits and returns true if it may be repeated.
bool wait_to_repeat(int fd, short event, ssize_t result) {
  if (result == 0 || (errno != EAGAIN && errno != EINTR)) return false;
  pollfd socket{fd, event, 0};
  return ::poll(&socket, 1, -1) >= 0 || errno == EINTR;
}

}  // namespace

DirectTls::~DirectTls() { SSL_free(ssl_); }

/// The files are read for each connection, so renewed certificates are used.
Result<> DirectTls::configure(Side side) {
  const TlsFiles& files = tls_in_use();
  const std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)> owner(SSL_CTX_new(TLS_method()),
                                                                &SSL_CTX_free);
  SSL_CTX* context = owner.get();
  if (context == nullptr) return direct_tls_error("out of memory");
  SSL_CTX_set_default_passwd_cb(context, [](char*, int, int, void*) { return 0; });
  if (SSL_CTX_load_verify_file(context, files.ca.c_str()) != 1 ||
      SSL_CTX_use_certificate_chain_file(context, files.certificate.c_str()) != 1 ||
      SSL_CTX_use_PrivateKey_file(context, files.key.c_str(), SSL_FILETYPE_PEM) != 1 ||
      SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION) != 1)
    return direct_tls_error("the certificate files cannot be used");
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context), X509_V_FLAG_PARTIAL_CHAIN);
  SSL_CTX_set_num_tickets(context, 0);
  ssl_ = SSL_new(context);
  BIO* bio = ssl_ == nullptr ? nullptr : BIO_new(buffers_bio_method());
  if (bio == nullptr) return direct_tls_error("out of memory");
  BIO_set_data(bio, &buffers_);
  BIO_set_init(bio, 1);
  SSL_set_bio(ssl_, bio, bio);
  side == Side::opener ? SSL_set_connect_state(ssl_) : SSL_set_accept_state(ssl_);
  return {};
}

/// Repeats a call of OpenSSL, and moves its bytes over the socket, until the call succeeds.
Result<> DirectTls::drive(int fd, const std::function<int()>& step) {
  for (;;) {
    const int done = step();
    if (done <= 0 && SSL_get_error(ssl_, done) != SSL_ERROR_WANT_READ)
      return direct_tls_error("the handshake failed");
    for (std::string& out = buffers_.outgoing; !out.empty();) {
      const ssize_t n = ::send(fd, out.data(), out.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
      if (n > 0)
        out.erase(0, static_cast<std::size_t>(n));
      else if (!wait_to_repeat(fd, POLLOUT, n))
        return direct_tls_error("the connection ended");
    }
    if (done > 0) return {};
    received_.resize(kTlsRecordBytes);
    while (buffers_.incoming.empty()) {
      const ssize_t n = ::recv(fd, received_.data(), received_.size(), MSG_DONTWAIT);
      if (n > 0)
        buffers_.incoming = {received_.data(), static_cast<std::size_t>(n)};
      else if (!wait_to_repeat(fd, POLLIN, n))
        return direct_tls_error("the connection ended");
    }
  }
}

/// The proofs cover key material of this TLS connection, so they cannot be relayed to another one.
Result<> DirectTls::exchange_proofs(int fd, Side side, std::string_view secret) {
  std::string material(32, '\0');
  if (SSL_export_keying_material(ssl_, reinterpret_cast<unsigned char*>(material.data()),
                                 material.size(), kExporterLabel.data(), kExporterLabel.size(),
                                 nullptr, 0, 0) != 1)
    return direct_tls_error("there is no key material");
  for (const Side speaker : {Side::opener, Side::acceptor}) {
    const std::string proof =
        hmac_sha256(secret, material + (speaker == Side::opener ? "opener" : "acceptor"));
    const int size = static_cast<int>(proof.size());
    std::string heard(proof.size(), '\0');
    auto moved = drive(fd, [&] {
      return speaker == side ? SSL_write(ssl_, proof.data(), size)
                             : SSL_read(ssl_, heard.data(), size);
    });
    if (!moved) return moved;
    if (speaker != side && !equal_secret(heard, proof))
      return direct_tls_error("the connection does not belong to the session");
  }
  return {};
}

Result<> DirectTls::establish(int fd, Side side, std::string_view secret) {
  if (secret.empty()) return direct_tls_error("the session has ended");
  if (auto done = configure(side); !done) return done;
  if (auto done = drive(fd, [this] { return SSL_do_handshake(ssl_); }); !done) return done;
  if (auto done = exchange_proofs(fd, side, secret); !done) return done;
  if (!buffers_.incoming.empty()) return direct_tls_error("data came before the handshake ended");
  buffers_.incoming = {};
  std::string().swap(received_);
  return {};
}

Result<> DirectTls::encrypt(Rope& message) {
  std::array<char, kTlsRecordBytes> record;  // small pieces share a record
  std::size_t filled = 0;
  bool good = true;
  const auto seal = [&](const char* bytes, std::size_t size) {
    good = good && SSL_write(ssl_, bytes, static_cast<int>(size)) > 0;
  };
  message.each(0, [&](std::string_view piece) {
    while (!piece.empty()) {
      if (filled == 0 && piece.size() >= record.size()) {
        seal(piece.data(), record.size());
        piece.remove_prefix(record.size());
        continue;
      }
      const std::size_t n = piece.copy(record.data() + filled, record.size() - filled);
      piece.remove_prefix(n);
      filled += n;
      if (filled == record.size()) seal(record.data(), std::exchange(filled, 0));
    }
    return good;
  });
  if (filled > 0) seal(record.data(), filled);
  message.clear();
  if (!good) return direct_tls_error("a record cannot be encrypted");
  message.text().swap(buffers_.outgoing);
  return {};
}

Result<> DirectTls::decrypt(std::string_view ciphertext,
                            const std::function<Result<>(std::string_view)>& take) {
  if (ERR_peek_error() != 0) ERR_clear_error();  // SSL_get_error looks at the thread's queue
  std::array<char, kTlsRecordBytes> record;
  buffers_.incoming = ciphertext;
  Result<> outcome{};
  while (outcome && !buffers_.incoming.empty()) {
    const int n = SSL_read(ssl_, record.data(), static_cast<int>(record.size()));
    if (n > 0)
      outcome = take({record.data(), static_cast<std::size_t>(n)});
    else if (SSL_get_error(ssl_, n) != SSL_ERROR_WANT_READ)
      outcome = direct_tls_error("the connection ended");
  }
  buffers_.incoming = {};
  return outcome;
}

DirectTlsHandshake::DirectTlsHandshake(int fd, DirectTls::Side side, std::string secret,
                                       std::function<void(Outcome)> done)
    : fd_(::fcntl(fd, F_DUPFD_CLOEXEC, 0)),
      thread_([this, side, secret = std::move(secret), done = std::move(done)] {
        auto tls = std::make_shared<DirectTls>();
        const Result<> established = tls->establish(fd_, side, secret);
        ended_ = true;
        done(established ? Outcome(std::move(tls)) : Outcome(established.error()));
      }) {}

DirectTlsHandshake::~DirectTlsHandshake() {
  if (!ended_) ::shutdown(fd_, SHUT_RDWR);
  thread_.join();
  if (fd_ >= 0) ::close(fd_);
}

}  // namespace warren::transport
