#include "cluster/transport/sockets/socket_stream.h"

#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "cluster/transport/sockets/tls_files.h"

namespace warren::transport {
namespace {

using Time = SocketStream::Clock::time_point;

constexpr std::size_t kReadBytes = 64 << 10;

Error failed(const char* what) { return make_error(Errc::unavailable, what); }

class PlainStream final : public SocketStream {
 public:
  explicit PlainStream(int fd) : fd_(fd) {}
  ~PlainStream() override { ::close(fd_); }
  PlainStream(const PlainStream&) = delete;
  PlainStream& operator=(const PlainStream&) = delete;

  Result<> connect(const sockaddr* to, socklen_t size, Time deadline) {
    if (::connect(fd_, to, size) == 0) return {};
    if (errno != EINPROGRESS) return failed(std::strerror(errno));
    if (auto ready = wait(POLLOUT, deadline); !ready) return ready;
    int error = 0;
    socklen_t length = sizeof error;
    ::getsockopt(fd_, SOL_SOCKET, SO_ERROR, &error, &length);
    return error == 0 ? Result<>() : failed(std::strerror(error));
  }

  Result<> read(std::string& into, Time deadline) override {
    const std::size_t before = into.size();
    for (;;) {
      into.resize(before + kReadBytes);
      const ssize_t got = ::recv(fd_, into.data() + before, kReadBytes, 0);
      const int error = errno;
      into.resize(before + (got > 0 ? static_cast<std::size_t>(got) : 0));
      if (got > 0) return {};
      if (got == 0) return failed("Socket closed");
      if (error != EAGAIN && error != EINTR) return failed(std::strerror(error));
      if (auto ready = wait(POLLIN, deadline); !ready) return ready;
    }
  }

  Result<> write(std::string_view bytes, Time deadline) override {
    while (!bytes.empty()) {
      const ssize_t sent = ::send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (sent >= 0) {
        bytes.remove_prefix(static_cast<std::size_t>(sent));
        continue;
      }
      if (errno != EAGAIN && errno != EINTR) return failed(std::strerror(errno));
      if (auto ready = wait(POLLOUT, deadline); !ready) return ready;
    }
    return {};
  }

 private:
  Result<> wait(short events, Time deadline) const {
    for (;;) {
      const auto left =
          std::chrono::ceil<std::chrono::milliseconds>(deadline - Clock::now()).count();
      pollfd each{fd_, events, 0};
      const int ready =
          left <= 0 ? 0 : ::poll(&each, 1, static_cast<int>(std::min<std::int64_t>(left, 60'000)));
      if (ready > 0) return {};
      if (ready < 0 && errno != EINTR) return failed(std::strerror(errno));
      if (Clock::now() >= deadline) return make_error(Errc::timeout, "no answer in time");
    }
  }

  const int fd_;
};

/// OpenSSL reads and writes memory buffers only, so the underlying socket alone handles deadlines
/// and signals.
class TlsStream final : public SocketStream {
 public:
  explicit TlsStream(std::unique_ptr<SocketStream> under) : under_(std::move(under)) {}

  Result<> begin(const TlsFiles& files, Time deadline) {
    static constexpr std::array<unsigned char, 3> kHttp2{2, 'h', '2'};
    context_.reset(SSL_CTX_new(TLS_client_method()));
    if (!context_ || SSL_CTX_load_verify_file(context_.get(), files.ca.c_str()) != 1 ||
        SSL_CTX_use_certificate_chain_file(context_.get(), files.certificate.c_str()) != 1 ||
        SSL_CTX_use_PrivateKey_file(context_.get(), files.key.c_str(), SSL_FILETYPE_PEM) != 1)
      return broken();
    SSL_CTX_set_min_proto_version(context_.get(), TLS1_2_VERSION);
    SSL_CTX_set_verify(context_.get(), SSL_VERIFY_PEER, nullptr);
    X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(context_.get()), X509_V_FLAG_PARTIAL_CHAIN);
    SSL_CTX_set_alpn_protos(context_.get(), kHttp2.data(), kHttp2.size());
    ssl_.reset(SSL_new(context_.get()));
    in_ = BIO_new(BIO_s_mem());
    out_ = BIO_new(BIO_s_mem());
    SSL_set_bio(ssl_.get(), in_, out_);
    SSL_set_connect_state(ssl_.get());
    return drive([this] { return SSL_do_handshake(ssl_.get()); }, deadline);
  }

  Result<> read(std::string& into, Time deadline) override {
    const std::size_t before = into.size();
    into.resize(before + kReadBytes);
    int got = 0;
    Result<> done = drive(
        [&] {
          return got = SSL_read(ssl_.get(), into.data() + before, static_cast<int>(kReadBytes));
        },
        deadline);
    into.resize(before + (done ? static_cast<std::size_t>(got) : 0));
    return done;
  }

  Result<> write(std::string_view bytes, Time deadline) override {
    for (; !bytes.empty(); bytes.remove_prefix(std::min(bytes.size(), kReadBytes))) {
      const std::string_view part = bytes.substr(0, kReadBytes);
      const auto step = [&] {
        return SSL_write(ssl_.get(), part.data(), static_cast<int>(part.size()));
      };
      if (auto done = drive(step, deadline); !done) return done;
    }
    return {};
  }

 private:
  struct Freed {
    void operator()(SSL_CTX* c) const { SSL_CTX_free(c); }
    void operator()(SSL* s) const { SSL_free(s); }
  };

  static Error broken() {
    const unsigned long code = ERR_get_error();
    ERR_clear_error();
    const char* reason = code == 0 ? nullptr : ERR_reason_error_string(code);
    return make_error(Errc::unavailable,
                      std::string("TLS handshake failed: ") + (reason ? reason : "unknown reason"));
  }

  template <class Step>
  Result<> drive(Step step, Time deadline) {
    for (;;) {
      const int done = step();
      const int why = done > 0 ? SSL_ERROR_NONE : SSL_get_error(ssl_.get(), done);
      char* bytes = nullptr;
      const auto size = static_cast<std::size_t>(BIO_get_mem_data(out_, &bytes));
      if (size != 0) {
        const std::string out(bytes, size);
        (void)BIO_reset(out_);
        if (auto sent = under_->write(out, deadline); !sent) return sent;
      }
      if (why == SSL_ERROR_NONE) return {};
      if (why == SSL_ERROR_ZERO_RETURN) return failed("Socket closed");
      if (why != SSL_ERROR_WANT_READ) return broken();
      std::string in;
      if (auto got = under_->read(in, deadline); !got) return got;
      BIO_write(in_, in.data(), static_cast<int>(in.size()));
    }
  }

  std::unique_ptr<SocketStream> under_;
  std::unique_ptr<SSL_CTX, Freed> context_;
  std::unique_ptr<SSL, Freed> ssl_;
  BIO* in_{nullptr};  // `ssl_` owns both BIOs
  BIO* out_{nullptr};
};

}  // namespace

Result<std::unique_ptr<SocketStream>> SocketStream::open(const std::string& address,
                                                         std::uint16_t port, Time deadline) {
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (::getaddrinfo(address.c_str(), std::to_string(port).c_str(), &hints, &found) != 0)
    return make_error(Errc::invalid_argument, "not a numeric address");
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> freed(found, &::freeaddrinfo);
  const int fd = ::socket(found->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
  if (fd < 0) return failed(std::strerror(errno));
  auto plain = std::make_unique<PlainStream>(fd);
  const int on = 1;
  ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
  if (auto connected = plain->connect(found->ai_addr, found->ai_addrlen, deadline); !connected)
    return connected.error();
  if (tls_in_use().empty()) return std::unique_ptr<SocketStream>(std::move(plain));
  auto tls = std::make_unique<TlsStream>(std::move(plain));
  if (auto begun = tls->begin(tls_in_use(), deadline); !begun) return begun.error();
  return std::unique_ptr<SocketStream>(std::move(tls));
}

}  // namespace warren::transport
