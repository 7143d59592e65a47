#include "node/http/server/listener.h"

#include <boost/asio/ip/v6_only.hpp>
#include <chrono>
#include <filesystem>

namespace warren::http {

namespace asio = boost::asio;
using tcp = asio::ip::tcp;
using boost::system::error_code;

namespace {

constexpr std::chrono::seconds kRenewalEvery{10};

}  // namespace

Listener::Listener(Service service)
    : service_(std::make_shared<Service>(std::move(service))),
      acceptor_(service_->node.loop().io()),
      rest_(service_->node.loop().io()),
      renewal_(service_->node.loop().io()) {}

Result<void> Listener::open(const Place& place) {
  place_ = place;
  if (place.tls != nullptr) {
    auto tls = net::TlsContext::make(server::listener_tls_options(*place.tls));
    if (!tls) return make_error(tls.error().code, "HTTP over TLS: " + tls.error().text);
    service_->tls = std::move(*tls);
    service_->handshakes = std::make_unique<server::Handshakes>(service_->node.loop());
    certificate_ = certificate_times();
  }
  error_code ec;
  tcp::endpoint endpoint(tcp::v6(), place.port);
  if (!place.address.empty()) {
    const auto parsed = asio::ip::make_address(place.address, ec);
    if (ec)
      return make_error(Errc::invalid_argument,
                        "HTTP: '" + place.address + "' is not an IP address");
    endpoint = tcp::endpoint(parsed, place.port);
  }
  acceptor_.open(endpoint.protocol(), ec);
  if (ec && place.address.empty()) {  // a host without IPv6
    endpoint = tcp::endpoint(tcp::v4(), place.port);
    acceptor_.open(endpoint.protocol(), ec);
  }
  if (!ec) acceptor_.set_option(tcp::acceptor::reuse_address(true), ec);
  if (!ec && endpoint.protocol() == tcp::v6()) acceptor_.set_option(asio::ip::v6_only(false), ec);
  if (!ec) acceptor_.bind(endpoint, ec);
  if (!ec) acceptor_.listen(128, ec);
  if (ec)
    return make_error(Errc::io, "HTTP: cannot listen on port " + std::to_string(place.port) + ": " +
                                    ec.message());
  port_ = acceptor_.local_endpoint(ec).port();
  accept();
  if (place.tls != nullptr) watch_certificate();
  return {};
}

void Listener::accept() {
  acceptor_.async_accept([self = shared_from_this()](error_code ec, tcp::socket socket) {
    if (!self->acceptor_.is_open()) return;
    if (ec) {  // out of descriptors: pause instead of spinning
      self->rest_.expires_after(std::chrono::milliseconds(200));
      self->rest_.async_wait([self](error_code cancelled) {
        if (!cancelled && self->acceptor_.is_open()) self->accept();
      });
      return;
    }
    // An evicted connection may finish its answer, so up to twice the limit can be open.
    if (self->service_->connections.size() < 2 * kConnectionsMax) {
      self->service_->node.loop().refresh();
      error_code ignored;
      socket.set_option(tcp::no_delay(true), ignored);
      socket.non_blocking(true, ignored);
      std::make_shared<Connection>(self->service_, std::move(socket))->start();
    }
    self->accept();
  });
}

std::string Listener::certificate_times() const {
  std::string times;
  for (const auto& file : {place_.tls->cert_file, place_.tls->key_file, place_.tls->ca_file}) {
    std::error_code missing;
    const auto changed = std::filesystem::last_write_time(file, missing);
    times += std::to_string(missing ? 0 : changed.time_since_epoch().count()) + " ";
  }
  return times;
}

/// Reloads the certificate when its files change. Established connections keep the old one.
void Listener::watch_certificate() {
  renewal_.expires_after(kRenewalEvery);
  renewal_.async_wait([self = shared_from_this()](error_code ec) {
    if (ec || !self->acceptor_.is_open()) return;
    self->watch_certificate();
    std::string now = self->certificate_times();
    if (now == self->certificate_) return;
    self->certificate_ = std::move(now);
    auto tls = net::TlsContext::make(server::listener_tls_options(*self->place_.tls));
    if (tls)
      self->service_->tls = std::move(*tls);
    else  // the files may be partly replaced; the next change is tried again
      self->service_->node.log().warning(
          LogArea::general, "the certificate of port {} has changed and cannot be used: {}",
          self->port_, tls.error().text);
  });
}

void Listener::close() {
  service_->open = false;
  error_code ignored;
  rest_.cancel();
  renewal_.cancel();
  acceptor_.close(ignored);
  for (Connection* connection : std::set<Connection*>(service_->connections)) connection->close();
  service_->handshakes = nullptr;
}

}  // namespace warren::http
