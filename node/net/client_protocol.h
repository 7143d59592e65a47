#pragma once
// One row of the table of protocols that a node listens for.

#include <optional>
#include <string>
#include <vector>

#include "node/clients/protocol.h"
#include "node/config/settings.h"
#include "node/net/tls.h"

namespace warren::server {

struct ClientProtocol {
  std::string name;     ///< in listings: "amqp"; with TLS "amqp/ssl", or "https/..." for "http/..."
  std::string purpose;  ///< in listings: "AMQP 0-9-1"
  std::string plugin;   ///< must be enabled for the ports to open; empty = none is needed
  std::vector<config::Listener> addresses;
  broker::MakeProtocol make;
  /// Where these are unset, the ports use the settings of the AMQP ports.
  std::optional<config::SocketSettings> sockets{};
  std::optional<config::TlsSettings> tls{};
  std::optional<bool> proxy_protocol{};
  std::optional<CertLogin> client_id_from{};  ///< gives PeerInfo::cert_client_id
  /// The paths of the management port at which an upgrade to WebSocket gets this protocol; `*` is
  /// any path.
  std::vector<std::string> upgrade_paths{};
  /// The addresses that other nodes name to this protocol's clients, with and without TLS. An empty
  /// address stands for the host of the node's name, and the port 0 for that of the listener.
  std::vector<config::Listener> advertised{};
};

}  // namespace warren::server
