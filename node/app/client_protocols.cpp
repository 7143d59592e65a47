#include "node/app/client_protocols.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "node/protocols/amqp091/session.h"

namespace warren::server {

namespace {

amqp::ConnectionLimits amqp091_limits(const config::Settings& settings) {
  const auto& from = settings.connections;
  amqp::ConnectionLimits limits;
  limits.channel_max = from.channel_max;
  limits.frame_max = from.frame_max;
  limits.initial_frame_max = from.initial_frame_max;
  limits.heartbeat_s = from.heartbeat_s;
  limits.handshake_ms = from.handshake_timeout_ms;
  limits.untrusted_close_ms = from.login_delay_ms;
  limits.close_ms = from.close_timeout_ms;
  limits.inbox_bytes = static_cast<std::size_t>(from.publish_window);
  // A client that is behind with its deliveries must be able to acknowledge them.
  limits.output_bytes =
      std::max(limits.output_bytes, 2 * static_cast<std::size_t>(from.output_buffer));
  return limits;
}

}  // namespace

broker::MakeProtocol amqp091_protocol(broker::Broker& broker, const config::Settings& settings) {
  return [&broker, &settings](broker::SessionDriver& driver, broker::PeerInfo peer) {
    return std::make_unique<broker::Session>(broker, driver, std::move(peer),
                                             amqp091_limits(settings));
  };
}

std::vector<ClientProtocol> client_protocols(broker::Broker& broker,
                                             const config::Settings& settings) {
  return {{"amqp", "AMQP 0-9-1", "", settings.listeners, amqp091_protocol(broker, settings)}};
}

}  // namespace warren::server
