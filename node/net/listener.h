#pragma once
// A listening socket: accepts and starts sessions. Owner: the loop.

#include "base/net/certificate_watcher.h"
#include "base/net/listener.h"
#include "base/result.h"
#include "node/config/settings.h"
#include "node/net/client_protocol.h"
#include "node/net/socket_session.h"

#include <memory>
#include <string>

namespace warren::server {

class Listener {
 public:
  Listener(SocketShared& shared, const config::SocketSettings& options, std::shared_ptr<net::CertificateWatcher> tls,
           ClientProtocol protocol);

  /// Errors: io, saying who holds the port when that can be found out.
  Result<void> open(const std::string& address, std::uint16_t port);
  void close() { port_.close(); }
  std::uint16_t port() const { return port_.port(); }
  /// As listings show it: "[::]" or the address.
  const std::string& interface() const { return interface_; }
  const ClientProtocol& protocol() const { return *protocol_; }
  /// The name of the protocol in listings.
  std::string name() const;
  bool tls() const { return tls_ != nullptr; }

 private:
  bool accept(net::Socket socket);

  SocketShared& shared_;
  config::SocketSettings options_;
  std::shared_ptr<net::CertificateWatcher> tls_;
  std::shared_ptr<const ClientProtocol> protocol_;
  std::string interface_;
  net::Listener port_;
};

/// "process 123 (name)" that listens on a TCP port of this host, "" when unknown.
std::string port_holder(std::uint16_t port);

}  // namespace warren::server
