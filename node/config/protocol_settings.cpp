#include "node/config/protocol_settings.h"

#include <algorithm>

#include "node/config/formats/values.h"
#include "node/config/listener_tls.h"

namespace warren::config {

namespace {

/// Returns `out` with the values that are given under `prefix`.
SocketSettings with_socket_options(const Config& c, const std::string& prefix, SocketSettings out) {
  if (c.has_value(prefix + "backlog"))
    out.backlog = static_cast<int>(c.get_int(prefix + "backlog"));
  if (c.is_given(prefix + "nodelay")) out.nodelay = c.get_bool(prefix + "nodelay");
  if (c.is_given(prefix + "keepalive")) out.keepalive = c.get_bool(prefix + "keepalive");
  if (c.has_value(prefix + "sndbuf")) out.send_buffer = c.get_int(prefix + "sndbuf");
  if (c.has_value(prefix + "recbuf")) out.receive_buffer = c.get_int(prefix + "recbuf");
  return out;
}

void add_listener(std::vector<Listener>& to, const std::string& text, bool tls) {
  if (const auto parsed = parse_listener(text); parsed && text != "none")
    to.push_back({parsed->address, parsed->port, tls});
}

PortSettings plain_ports(const Config& c, const Settings& node, const std::string& plugin,
                         std::uint16_t default_port) {
  PortSettings out{{},
                   with_socket_options(c, plugin + ".tcp_listen_options.", node.sockets),
                   node.tls,
                   c.get_bool(plugin + ".proxy_protocol")};
  for (const bool tls : {false, true}) {
    const std::string key = plugin + (tls ? ".listeners.ssl" : ".listeners.tcp");
    const auto given = c.get_all(key + ".$name");
    if (c.get_string(key) == "none") continue;
    if (given.empty() && !tls) out.addresses.push_back({"", default_port, false});
    for (const auto& [name, entry] : given) add_listener(out.addresses, entry.text, tls);
  }
  return out;
}

/// As in RabbitMQ, the unencrypted port stays open beside a TLS port, unless `tcp.listener` is
/// `none`.
WebSocketSettings web_settings(const Config& c, const Settings& node, const std::string& plugin,
                               std::uint16_t default_tls_port) {
  WebSocketSettings out;
  out.ports = {
      {}, node.sockets, listener_tls(c, plugin + ".ssl."), c.get_bool(plugin + ".proxy_protocol")};
  const bool tls_given = !first_given(c, plugin + ".ssl.").empty();
  for (const bool tls : {false, true}) {
    const std::string prefix = plugin + (tls ? ".ssl." : ".tcp.");
    const std::string listener = c.get_string(prefix + "listener");
    const std::string address = c.get_string(prefix + "ip");
    const auto port = c.has_value(prefix + "port") ? c.get_int(prefix + "port") : default_tls_port;
    if (c.has_value(prefix + "backlog"))
      out.ports.sockets.backlog = static_cast<int>(c.get_int(prefix + "backlog"));
    if (!listener.empty())
      add_listener(out.ports.addresses, listener, tls);
    else if (!tls || tls_given)
      out.ports.addresses.push_back({address, static_cast<std::uint16_t>(port), tls});
  }
  out.path = c.get_string(plugin + ".ws_path");
  if (!out.path.starts_with('/')) out.path.insert(0, "/");
  out.max_connections =
      std::min(c.get_int(plugin + ".max_connections"), c.get_int(plugin + ".tcp.max_connections"));
  out.max_frame_size = c.get_int(plugin + ".ws_opts.max_frame_size");
  out.idle_timeout_ms = c.get_int(plugin + ".ws_opts.idle_timeout");
  return out;
}

MqttSettings mqtt_settings(const Config& c, const Settings& node) {
  MqttSettings out;
  out.ports = plain_ports(c, node, "mqtt", 1883);
  out.allow_anonymous = c.get_bool("mqtt.allow_anonymous");
  out.default_user = c.get_string("mqtt.default_user");
  out.default_pass = c.get_string("mqtt.default_pass");
  // RabbitMQ 4 has replaced these two keys by anonymous_login_*.
  if (!c.is_given("mqtt.default_user") && c.is_given("anonymous_login_user")) {
    out.allow_anonymous = out.allow_anonymous && !node.access.anonymous_user.empty();
    out.default_user = node.access.anonymous_user;
    if (c.is_given("anonymous_login_pass")) out.default_pass = c.get_string("anonymous_login_pass");
  }
  out.vhost = c.get_string("mqtt.vhost");
  out.exchange = c.get_string("mqtt.exchange");
  out.durable_queue_type = c.get_string("mqtt.durable_queue_type");
  out.prefetch = c.get_int("mqtt.prefetch");
  out.topic_alias_maximum = c.get_int("mqtt.topic_alias_maximum");
  out.mailbox_soft_limit = c.get_int("mqtt.mailbox_soft_limit");
  out.max_session_expiry_s = c.get_int("mqtt.max_session_expiry_interval_seconds");
  if (c.has_value("mqtt.subscription_ttl") &&
      !c.is_given("mqtt.max_session_expiry_interval_seconds")) {
    const std::int64_t ms = c.get_int("mqtt.subscription_ttl");
    out.max_session_expiry_s = ms == kInfinity ? kInfinity : (ms + 999) / 1000;
  }
  out.max_packet_size_unauthenticated = c.get_int("mqtt.max_packet_size_unauthenticated");
  out.max_packet_size_authenticated = c.get_int("mqtt.max_packet_size_authenticated");
  out.retained_messages_max_bytes = c.get_int("mqtt.retained_messages_max_bytes");
  out.sessions_max_bytes = c.get_int("mqtt.sessions_max_bytes");
  out.login_timeout_ms = c.get_int("mqtt.login_timeout");
  out.disconnect_on_unauthorized = c.get_bool("mqtt.disconnect_on_unauthorized");
  out.ssl_cert_login = c.get_bool("mqtt.ssl_cert_login");
  out.annotates_client_id =
      c.get_bool("mqtt.message_interceptors.incoming.set_client_id_annotation.enabled");
  out.client_id_from = c.get_string("mqtt.ssl_cert_client_id_from");
  out.client_id_san_type = c.get_string("mqtt.ssl_cert_login_san_type");
  out.client_id_san_index = c.get_int("mqtt.ssl_cert_login_san_index");
  return out;
}

StompSettings stomp_settings(const Config& c, const Settings& node) {
  StompSettings out;
  out.ports = plain_ports(c, node, "stomp", 61613);
  out.default_user = c.get_string("stomp.default_user");
  out.default_pass = c.get_string("stomp.default_pass");
  out.default_vhost = c.get_string("stomp.default_vhost");
  out.default_topic_exchange = c.get_string("stomp.default_topic_exchange");
  out.default_nack_requeue = c.get_bool("stomp.default_nack_requeue");
  out.implicit_connect = c.get_bool("stomp.implicit_connect");
  out.ssl_cert_login = c.get_bool("stomp.ssl_cert_login");
  out.hide_server_info = c.get_bool("stomp.hide_server_info");
  out.login_timeout_ms = c.get_int("stomp.login_timeout");
  out.max_frame_size = c.get_int("stomp.max_frame_size");
  return out;
}

StreamSettings stream_settings(const Config& c, const Settings& node) {
  const auto port = [&c](const char* key) {
    return static_cast<std::uint16_t>(c.has_value(key) ? c.get_int(key) : 0);
  };
  const std::string host = c.get_string("stream.advertised_host");
  const std::string tls_host = c.get_string("stream.advertised_tls_host");
  return {plain_ports(c, node, "stream", 5552),
          c.get_int("stream.frame_max"),
          c.get_int("stream.heartbeat"),
          {host, port("stream.advertised_port"), false},
          {tls_host.empty() ? host : tls_host, port("stream.advertised_tls_port"), true}};
}

}  // namespace

ProtocolSettings make_protocol_settings(const Config& config) {
  const Settings node = make_settings(config);
  return {mqtt_settings(config, node),
          stomp_settings(config, node),
          web_settings(config, node, "web_mqtt", 15676),
          web_settings(config, node, "web_stomp", 15673),
          config.get_string("web_stomp.ws_frame") == "binary",
          config.get_bool("web_stomp.use_http_auth"),
          config.get_bool("management.websocket"),
          stream_settings(config, node),
          config.get_int("warren.outage_wait")};
}

}  // namespace warren::config
