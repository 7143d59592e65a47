#include "node/app/client_protocols.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/encoding.h"
#include "node/app/stream_protocol_row.h"
#include "node/message/frame_fit.h"
#include "node/protocols/amqp091/session.h"
#include "node/protocols/amqp10/amqp10.h"
#include "node/protocols/mqtt/mqtt.h"
#include "node/protocols/stomp/stomp.h"
#include "node/protocols/stream/access/entry_conversion.h"
#include "node/protocols/websocket/websocket.h"
#include "node/wire/amqp10/message/conversion.h"
#include "node/wire/stomp/frame.h"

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
  return limits;
}

broker::Amqp10Options amqp10_options(const broker::Broker& broker, const config::Settings& settings,
                                     bool web) {
  const auto& from = settings.connections;
  broker::Amqp10Options options;
  options.default_vhost = settings.access.default_vhost;
  options.anonymous_is_guest = !from.anonymous_user_given;
  options.sessions_max = from.session_max;
  options.links_max = from.link_max;
  if (from.frame_max != 0) options.frame_max = from.frame_max;
  options.initial_frame_max = std::max(options.initial_frame_max, from.initial_frame_max);
  if (from.message_size_given) options.message_max = broker.options().max_message_size;
  options.silence_max_ms = Millis{from.heartbeat_s} * 1000;
  options.handshake_ms = from.handshake_timeout_ms;
  options.web = web;
  return options;
}

/// Both versions of AMQP share their ports.
broker::MakeProtocol amqp_protocols(broker::Broker& broker, const config::Settings& settings,
                                    bool web) {
  const auto options = [&broker, &settings, web] { return amqp10_options(broker, settings, web); };
  return amqp10_or(broker, options, amqp091_protocol(broker, settings));
}

ClientProtocol plugin_row(const char* name, const char* purpose, const char* plugin,
                          const config::PortSettings& ports, broker::MakeProtocol make) {
  return {.name = name,
          .purpose = purpose,
          .plugin = plugin,
          .addresses = ports.addresses,
          .make = std::move(make),
          .sockets = ports.sockets,
          .tls = ports.tls,
          .proxy_protocol = ports.proxy_protocol};
}

broker::WebSocketEndpoint endpoint_of(const config::WebSocketSettings& web,
                                      Millis login_timeout_ms) {
  broker::WebSocketEndpoint endpoint;
  endpoint.path = web.path;
  endpoint.frame_max = static_cast<std::uint64_t>(web.max_frame_size);
  endpoint.connections_max = static_cast<std::size_t>(web.max_connections);
  endpoint.handshake_ms = login_timeout_ms;
  endpoint.idle_ms = web.idle_timeout_ms == config::kInfinity ? 0 : web.idle_timeout_ms;
  return endpoint;
}

std::optional<std::pair<std::string, std::string>> basic_credentials(std::string_view header) {
  if (!header.starts_with("Basic ") && !header.starts_with("basic ")) return std::nullopt;
  const std::string both = from_base64(header.substr(header.find(' ') + 1)).value_or("");
  const std::size_t colon = both.find(':');
  if (colon == std::string::npos) return std::nullopt;
  return std::pair(both.substr(0, colon), both.substr(colon + 1));
}

broker::StompOptions stomp_options_of(const config::StompSettings& from) {
  broker::StompOptions options;
  options.default_user = from.default_user;
  options.default_pass = from.default_pass;
  options.default_vhost = from.default_vhost;
  options.default_topic_exchange = from.default_topic_exchange;
  options.default_nack_requeue = from.default_nack_requeue;
  options.implicit_connect = from.implicit_connect;
  options.ssl_cert_login = from.ssl_cert_login;
  options.hide_server_info = from.hide_server_info;
  options.login_timeout_ms = from.login_timeout_ms;
  options.max_frame_size = static_cast<std::size_t>(from.max_frame_size);
  return options;
}

/// The size of an incomplete frame follows from its content-length header.
std::size_t stomp_frame_size(std::string_view output) {
  if (const std::size_t whole = stomp::frame_size(output); whole != 0) return whole;
  constexpr std::string_view kLength = "\ncontent-length:";
  const std::size_t head = output.find("\n\n");
  const std::size_t at = output.substr(0, head).find(kLength);
  if (head == std::string_view::npos || at == std::string_view::npos) return 0;
  std::uint32_t body = 0;
  std::from_chars(output.data() + at + kLength.size(), output.data() + head, body);
  return head + 2 + body + stomp::kFrameEnd.size();
}

void add_stomp_rows(std::vector<ClientProtocol>& rows, broker::Broker& broker,
                    const config::ProtocolSettings& plugins) {
  const broker::StompOptions options = stomp_options_of(plugins.stomp);
  rows.push_back(
      plugin_row("stomp", "STOMP", "rabbitmq_stomp", plugins.stomp.ports,
                 [&broker, options](broker::SessionDriver& driver, broker::PeerInfo peer) {
                   return make_stomp_session(broker, driver, std::move(peer), options);
                 }));
  auto endpoint = endpoint_of(plugins.web_stomp, options.login_timeout_ms);
  endpoint.subprotocols = {"v12.stomp", "v11.stomp", "v10.stomp"};
  endpoint.takes_text = true;
  endpoint.sends_text = !plugins.web_stomp_binary;
  endpoint.message_size = stomp_frame_size;
  endpoint.make = [&broker, options, http_auth = plugins.web_stomp_http_auth](
                      broker::SessionDriver& driver, broker::PeerInfo peer,
                      std::string_view authorization) {
    broker::StompOptions web = options;
    web.web = true;
    if (http_auth) web.http_login = basic_credentials(authorization);
    return make_stomp_session(broker, driver, std::move(peer), std::move(web));
  };
  rows.push_back(plugin_row("http/web-stomp", "STOMP over WebSockets", "rabbitmq_web_stomp",
                            plugins.web_stomp.ports, over_websocket(broker, std::move(endpoint))));
}

std::shared_ptr<const broker::MqttOptions> mqtt_options_of(const config::MqttSettings& from,
                                                           bool web) {
  auto options = std::make_shared<broker::MqttOptions>();
  const auto to_u32 = [](std::int64_t value) {
    return static_cast<std::uint32_t>(std::min<std::int64_t>(value, UINT32_MAX));
  };
  options->allow_anonymous = from.allow_anonymous;
  options->default_user = from.default_user;
  options->default_pass = from.default_pass;
  options->vhost = from.vhost;
  options->exchange = from.exchange;
  options->prefetch = static_cast<std::uint16_t>(from.prefetch);
  options->max_session_expiry_s = to_u32(from.max_session_expiry_s);
  if (from.durable_queue_type != "classic") options->durable_queue_type = from.durable_queue_type;
  options->disconnect_on_unauthorized = from.disconnect_on_unauthorized;
  options->topic_alias_maximum = static_cast<std::uint16_t>(from.topic_alias_maximum);
  options->max_packet_size_unauthenticated =
      static_cast<std::size_t>(from.max_packet_size_unauthenticated);
  options->max_packet_size_authenticated =
      static_cast<std::size_t>(from.max_packet_size_authenticated);
  options->mailbox_soft_limit = to_u32(from.mailbox_soft_limit);
  options->login_timeout_ms = from.login_timeout_ms;
  options->ssl_cert_login = from.ssl_cert_login;
  options->annotates_client_id = from.annotates_client_id;
  options->web = web;
  return options;
}

std::optional<CertLogin> client_id_source(const config::MqttSettings& from) {
  if (from.client_id_from.empty()) return std::nullopt;
  using enum CertLogin::From;
  return CertLogin{from.client_id_from == "distinguished_name" ? distinguished_name
                   : from.client_id_from == "common_name"      ? common_name
                                                               : alternative_name,
                   from.client_id_san_type, static_cast<std::size_t>(from.client_id_san_index)};
}

void add_mqtt_rows(std::vector<ClientProtocol>& rows, broker::Broker& broker,
                   const config::ProtocolSettings& plugins) {
  const auto add = [&](ClientProtocol row) {
    row.client_id_from = client_id_source(plugins.mqtt);
    rows.push_back(std::move(row));
  };
  add(plugin_row("mqtt", "MQTT", "rabbitmq_mqtt", plugins.mqtt.ports,
                 [&broker, options = mqtt_options_of(plugins.mqtt, false)](
                     broker::SessionDriver& driver, broker::PeerInfo peer) {
                   return make_mqtt_session(broker, driver, std::move(peer), *options);
                 }));
  auto endpoint = endpoint_of(plugins.web_mqtt, plugins.mqtt.login_timeout_ms);
  endpoint.subprotocols = {"mqtt", "mqttv3.1"};
  endpoint.needs_subprotocol = true;
  endpoint.make = [&broker, options = mqtt_options_of(plugins.mqtt, true)](
                      broker::SessionDriver& driver, broker::PeerInfo peer, std::string_view) {
    return make_mqtt_session(broker, driver, std::move(peer), *options);
  };
  add(plugin_row("http/web-mqtt", "MQTT over WebSockets", "rabbitmq_web_mqtt",
                 plugins.web_mqtt.ports, over_websocket(broker, endpoint)));
  if (!plugins.management_websocket) return;
  endpoint.path.clear();
  endpoint.needs_subprotocol = false;
  add({.name = "http/management-mqtt",
       .purpose = "MQTT over WebSockets",
       .plugin = "rabbitmq_mqtt",
       .addresses = {},
       .make = over_websocket(broker, std::move(endpoint)),
       .upgrade_paths = {"/mqtt", "/ws/mqtt"}});
}

/// AMQP at every path of the management port that no earlier row has taken.
ClientProtocol web_amqp091_row(broker::Broker& broker, const config::Settings& settings) {
  broker::WebSocketEndpoint endpoint;
  endpoint.subprotocols = {"amqp"};
  endpoint.make = [make = amqp_protocols(broker, settings, true)](
                      broker::SessionDriver& driver, broker::PeerInfo peer, std::string_view) {
    return make(driver, std::move(peer));
  };
  return {.name = "http/web-amqp",
          .purpose = "AMQP 0-9-1 over WebSockets",
          .plugin = "",
          .addresses = {},
          .make = over_websocket(broker, std::move(endpoint)),
          .upgrade_paths = {"*"}};
}

}  // namespace

broker::MakeProtocol amqp091_protocol(broker::Broker& broker, const config::Settings& settings) {
  return [&broker, &settings](broker::SessionDriver& driver, broker::PeerInfo peer) {
    amqp::ConnectionLimits limits = amqp091_limits(settings);
    // A shovel or a federation link within this node must be able to pass on all headers.
    if (!peer.name.empty() && limits.frame_max != 0)
      limits.frame_max = std::max(limits.frame_max, amqp::kForwardingFrameMax);
    return std::make_unique<broker::Session>(broker, driver, std::move(peer), limits);
  };
}

std::vector<ClientProtocol> client_protocols(broker::Broker& broker,
                                             const config::Settings& settings,
                                             const AppIdentity& identity) {
  const config::ProtocolSettings* plugins = identity.protection.protocols.get();
  broker::install_mqtt_converter();
  amqp10::install_message_converter();
  stream_protocol::install_entry_decoder();
  std::vector<ClientProtocol> rows{{"amqp", "AMQP 0-9-1 and AMQP 1.0", "", settings.listeners,
                                    amqp_protocols(broker, settings, false)}};
  if (plugins == nullptr) return rows;
  add_mqtt_rows(rows, broker, *plugins);
  add_stomp_rows(rows, broker, *plugins);
  rows.push_back(stream_protocol_row(broker, settings, identity));
  if (plugins->management_websocket) rows.push_back(web_amqp091_row(broker, settings));
  return rows;
}

}  // namespace warren::server
