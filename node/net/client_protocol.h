#pragma once
// One row of the table of protocols that a node listens for.

#include <string>
#include <vector>

#include "node/clients/protocol.h"
#include "node/config/settings.h"

namespace warren::server {

struct ClientProtocol {
  std::string name;     ///< in listings: "amqp"; a TLS listener adds "/ssl"
  std::string purpose;  ///< in listings: "AMQP 0-9-1"
  std::string plugin;   ///< must be enabled for the ports to open; empty = none is needed
  std::vector<config::Listener> addresses;
  broker::MakeProtocol make;
  /// The ports stay closed until this feature flag is enabled; empty = none is needed.
  std::string feature_flag{};
};

}  // namespace warren::server
