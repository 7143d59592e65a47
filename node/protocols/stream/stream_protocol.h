#pragma once
// The interface through which a node serves RabbitMQ's stream protocol.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/clock.h"
#include "base/defaults.h"
#include "node/clients/protocol.h"

namespace warren::broker {

struct StreamAddress {
  std::string host;
  std::uint16_t port{0};
  bool operator==(const StreamAddress&) const = default;
};

/// The fields are named after the settings `stream.*`.
struct StreamProtocolOptions {
  std::uint32_t frame_max{defaults::kStreamFrameMax};  ///< 0 = the largest that the node can store
  std::uint32_t heartbeat_s{defaults::kStreamHeartbeatS};
  Millis login_timeout_ms{defaults::kHandshakeTimeoutMs};
  /// Where a part is empty or 0, the node chooses it.
  StreamAddress advertised, advertised_tls;
  /// The address at which another member takes clients of this protocol, if it is known to.
  std::function<std::optional<StreamAddress>(std::uint64_t member, bool tls)> address_of;
};

/// Requires: `options` outlive the session.
std::unique_ptr<Protocol> make_stream_session(Broker& broker, SessionDriver& driver, PeerInfo peer,
                                              const StreamProtocolOptions& options);

}  // namespace warren::broker
