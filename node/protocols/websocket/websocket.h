#pragma once
// Carries another protocol in WebSocket messages.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/defaults.h"
#include "node/clients/protocol.h"

namespace warren::broker {

struct WebSocketEndpoint {
  std::string path;                       ///< empty: any path
  std::vector<std::string> subprotocols;  ///< the preferred one first
  bool needs_subprotocol{false};
  bool takes_text{false};
  /// Output is sent as text wherever it is UTF-8. Requires: message_size is set.
  bool sends_text{false};
  /// If set, returns the size of the first unit of the output, which gets a message of its own.
  /// It sees only the beginning of the output, so the size may exceed that; 0 = not known yet.
  std::size_t (*message_size)(std::string_view output){nullptr};
  std::uint64_t frame_max{std::numeric_limits<std::uint64_t>::max()};
  std::size_t connections_max{std::numeric_limits<std::size_t>::max()};
  Millis handshake_ms{defaults::kLoginTimeoutMs};
  Millis idle_ms{0};  ///< closes a connection that sends nothing for this long; 0 = never
  /// Makes the inner protocol. `authorization` is that header of the upgrade request.
  std::function<std::unique_ptr<Protocol>(SessionDriver&, PeerInfo, std::string_view authorization)>
      make;
};

/// The limit on connections applies to all that the result makes. Requires: `broker` outlives them.
MakeProtocol over_websocket(Broker& broker, WebSocketEndpoint endpoint);

}  // namespace warren::broker
