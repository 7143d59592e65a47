#pragma once
// The entry to AMQP 1.0: its options, and the protocol of a port that it shares with AMQP 0-9-1.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/clock.h"
#include "base/defaults.h"
#include "node/clients/protocol.h"

namespace warren::broker {

struct Amqp10Options {
  std::string default_vhost{defaults::kVhost};
  /// If the broker has no anonymous user, ANONYMOUS tries the login guest with the password guest.
  bool anonymous_is_guest{true};
  std::uint32_t sessions_max{defaults::kSessionMax}, links_max{defaults::kLinkMax};
  std::uint32_t frame_max{defaults::kFrameMax}, initial_frame_max{8192};
  std::uint64_t message_max{16 << 20};  ///< the broker's max_message_size applies too
  Millis silence_max_ms{defaults::kHeartbeatS * 1000};  ///< 0 means no limit
  Millis handshake_ms{defaults::kHandshakeTimeoutMs};
  bool web{false};  ///< the connection runs over WebSocket
};

/// Makes connections that speak AMQP 1.0 if they begin with one of its protocol headers, and the
/// protocol of `other` in every other case. `options` is called for each AMQP 1.0 connection.
MakeProtocol amqp10_or(Broker& broker, std::function<Amqp10Options()> options, MakeProtocol other);

}  // namespace warren::broker
