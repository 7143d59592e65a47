#include "node/app/stream_protocol_row.h"

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "node/config/protocol_settings.h"
#include "node/protocols/stream/access/stream_link.h"
#include "node/protocols/stream/stream_protocol.h"

namespace warren::server {

ClientProtocol stream_protocol_row(broker::Broker& broker, const config::Settings& settings,
                                   const AppIdentity& identity) {
  const config::StreamSettings& from = identity.protection.protocols->stream;
  auto options = std::make_shared<broker::StreamProtocolOptions>();
  options->frame_max = static_cast<std::uint32_t>(from.frame_max);
  options->heartbeat_s = static_cast<std::uint32_t>(from.heartbeat_s);
  options->login_timeout_ms = settings.connections.handshake_timeout_ms;
  options->advertised = {from.advertised.address, from.advertised.port};
  options->advertised_tls = {from.advertised_tls.address, from.advertised_tls.port};
  options->address_of = [&identity](std::uint64_t member,
                                    bool tls) -> std::optional<broker::StreamAddress> {
    if (!identity.advertised_by) return std::nullopt;
    auto [host, port] = identity.advertised_by(member, tls ? "stream/ssl" : "stream");
    if (port == 0) return std::nullopt;
    return broker::StreamAddress{std::move(host), port};
  };
  return {.name = "stream",
          .purpose = "stream",
          .plugin = "rabbitmq_stream",
          .addresses = from.ports.addresses,
          .make =
              [&broker, options](broker::SessionDriver& driver, broker::PeerInfo peer) {
                return make_stream_session(broker, driver, std::move(peer), *options);
              },
          .sockets = from.ports.sockets,
          .tls = from.ports.tls,
          .proxy_protocol = from.ports.proxy_protocol,
          .advertised = {from.advertised, from.advertised_tls}};
}

}  // namespace warren::server
