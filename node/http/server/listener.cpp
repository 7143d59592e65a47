#include "node/http/server/listener.h"

#include <utility>

namespace warren::http {

Listener::Listener(Service service) : service_(std::make_shared<Service>(std::move(service))) {}

Result<void> Listener::open(const Place& place) {
  constexpr int kBacklog = 128;
  server::Loop& loop = service_->node.loop();
  if (place.tls != nullptr) {
    auto tls = net::CertificateWatcher::start(loop.io(), server::listener_tls_options(*place.tls),
                                              service_->node.log());
    if (!tls) return make_error(tls.error().code, "HTTP over TLS: " + tls.error().text);
    service_->tls = std::move(*tls);
    service_->handshakes = std::make_unique<server::Handshakes>(loop);
  }
  const auto accept = [this, &loop](net::Socket socket) {
    // An evicted connection may finish its answer, so up to twice the limit can be open.
    if (service_->connections.size() >= 2 * kConnectionsMax) return true;
    loop.refresh();
    std::make_shared<Connection>(service_, std::move(socket))->start();
    return true;
  };
  const auto opened = port_.open(loop.io(), place.address, place.port, kBacklog, accept);
  if (opened) return {};
  const Error& error = opened.error();
  if (error.code == Errc::invalid_argument) return make_error(error.code, "HTTP: " + error.text);
  return make_error(
      Errc::io, "HTTP: cannot listen on port " + std::to_string(place.port) + ": " + error.text);
}

void Listener::close() {
  service_->open = false;
  port_.close();
  for (Connection* connection : std::set<Connection*>(service_->connections))
    connection->close_when_paid();
  service_->handshakes = nullptr;
}

}  // namespace warren::http
