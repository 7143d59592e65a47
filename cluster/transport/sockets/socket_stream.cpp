#include "cluster/transport/sockets/socket_stream.h"

#include <openssl/ssl.h>

#include "base/net/blocking_socket.h"
#include "cluster/transport/sockets/node_certificate.h"
#include "cluster/transport/sockets/tls_options.h"

namespace warren::transport {
namespace {

class ConnectedStream final : public SocketStream {
 public:
  Result<> connect(const std::string& address, std::uint16_t port, Clock::time_point deadline) {
    socket_.set_deadline(deadline);
    return socket_.connect(address, port);
  }

  Result<> start_tls(CertificatePin& pin) {
    net::TlsOptions options = inter_node_tls_options(net::TlsRole::client);
    options.application_protocol = "h2";
    const auto context = net::TlsContext::make(options);
    if (!context) return make_error(Errc::unavailable, "TLS: " + context.error().text);
    if (auto started = socket_.start_tls((*context)->open()); !started) return started;
    if (pin.accept(certificate_digest(SSL_get0_peer_certificate(socket_.tls()->session()))))
      return {};
    return make_error(
        Errc::unauthenticated,
        "the node's TLS certificate has changed, as it does at a restart; connect again");
  }

  Result<> read(std::string& into, Clock::time_point deadline) override {
    constexpr std::size_t kReadBytes = 64 << 10;
    const std::size_t before = into.size();
    into.resize(before + kReadBytes);
    socket_.set_deadline(deadline);
    const auto got = socket_.read({into.data() + before, kReadBytes});
    into.resize(before + (got ? *got : 0));
    return got ? Result<>() : Result<>(got.error());
  }

  Result<> write(std::string_view bytes, Clock::time_point deadline) override {
    socket_.set_deadline(deadline);
    return socket_.write(bytes);
  }

 private:
  net::BlockingSocket socket_;
};

}  // namespace

Result<std::unique_ptr<SocketStream>> SocketStream::open(const std::string& address,
                                                         std::uint16_t port, Wire wire,
                                                         CertificatePin& pin,
                                                         Clock::time_point deadline) {
  auto stream = std::make_unique<ConnectedStream>();
  if (auto connected = stream->connect(address, port, deadline); !connected)
    return connected.error();
  if (wire == Wire::tls)
    if (auto started = stream->start_tls(pin); !started) return started.error();
  return std::unique_ptr<SocketStream>(std::move(stream));
}

}  // namespace warren::transport
