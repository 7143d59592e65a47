// Options: MQTT, STOMP, their WebSocket forms and the stream protocol.

#include <deque>
#include <string>
#include <utility>

#include "node/config/options/default_text.h"
#include "node/config/options/options.h"

namespace warren::config {

namespace {

using OptionRows = std::vector<OptionSpec>;

/// Joins lists of rows, and puts the plugin's name before each key.
OptionRows rows_of_plugin(const std::string& plugin, OptionRows rows, const OptionRows& own) {
  static std::deque<std::string> keys;
  rows.insert(rows.end(), own.begin(), own.end());
  for (OptionSpec& row : rows) row.key = keys.emplace_back(plugin + "." + row.key).c_str();
  return rows;
}

constexpr const char* kAsForAmqp = "As for AMQP, whose value applies unless this key is given.";
constexpr const char* kAsSslOptions = "As in `ssl_options`.";

OptionRows listener_rows(const char* listeners_doc) {
  using enum OptionType;
  return {
      {.key = "listeners.tcp",
       .type = choice,
       .choices = "none",
       .doc = "`none` turns plain TCP off."},
      {.key = "listeners.tcp.$name", .type = listener, .doc = listeners_doc},
      {.key = "listeners.ssl", .type = choice, .choices = "none", .doc = "`none` turns TLS off."},
      {.key = "listeners.ssl.$name",
       .type = listener,
       .doc = "A listener with TLS, which uses `ssl_options`."},
      {.key = "tcp_listen_options.backlog",
       .type = integer,
       .min = 1,
       .max = 2147483647,
       .doc = kAsForAmqp},
      {.key = "tcp_listen_options.nodelay",
       .type = boolean,
       .default_text = boolean_default(defaults::kTcpNodelay),
       .doc = kAsForAmqp},
      {.key = "tcp_listen_options.keepalive",
       .type = boolean,
       .default_text = boolean_default(defaults::kTcpKeepalive),
       .doc = kAsForAmqp},
      {.key = "tcp_listen_options.sndbuf",
       .type = size,
       .min = 1,
       .max = 1 << 30,
       .unit = "bytes",
       .doc = kAsForAmqp},
      {.key = "tcp_listen_options.recbuf",
       .type = size,
       .min = 1,
       .max = 1 << 30,
       .unit = "bytes",
       .doc = kAsForAmqp},
      {.key = "proxy_protocol",
       .type = boolean,
       .default_text = boolean_default(defaults::kProxyProtocol),
       .doc = "Every connection begins with a PROXY header."},
  };
}

/// The rows that MQTT and STOMP have in common.
OptionRows plain_port_rows(const char* listeners_doc) {
  using enum OptionType;
  OptionRows rows = listener_rows(listeners_doc);
  const OptionRows login{
      {.key = "login_timeout",
       .type = duration,
       .default_text = number_default<defaults::kLoginTimeoutMs>(),
       .min = 1,
       .max = 86'400'000,
       .unit = "ms",
       .doc = "The time within which a client must send CONNECT."},
      {.key = "ssl_cert_login",
       .type = boolean,
       .default_text = boolean_default(defaults::kSslCertLogin),
       .doc = "A client with a verified certificate and no credentials is the user that "
              "`ssl_cert_login_from` names."},
      {.key = "default_user",
       .default_text = word_default(defaults::kUser),
       .doc = "The user of a client that names none."},
      {.key = "default_pass",
       .default_text = word_default(defaults::kPassword),
       .secret = true,
       .doc = "The password of that user."},
  };
  rows.insert(rows.end(), login.begin(), login.end());
  return rows;
}

OptionRows websocket_rows(const char* port, const char* tls_port_doc) {
  using enum OptionType;
  return {
      {.key = "tcp.port",
       .type = integer,
       .default_text = port,
       .min = 1,
       .max = 65535,
       .doc = "The port, once the plugin is enabled."},
      {.key = "tcp.ip", .doc = "The address of that port; unset: all interfaces."},
      {.key = "tcp.listener",
       .type = listener,
       .doc = "Replaces the port and the address; `none` turns plain TCP off."},
      {.key = "tcp.backlog", .type = integer, .min = 1, .max = 2147483647, .doc = kAsForAmqp},
      {.key = "tcp.max_connections",
       .type = integer,
       .default_text = number_default<defaults::kWebMaxConnections>(),
       .infinity = true,
       .doc = "The same as `max_connections`; the lower one applies."},
      {.key = "ssl.port", .type = integer, .min = 1, .max = 65535, .doc = tls_port_doc},
      {.key = "ssl.ip", .doc = "The address of that port; unset: all interfaces."},
      {.key = "ssl.listener",
       .type = listener,
       .doc = "Replaces the port and the address; `none` turns TLS off."},
      {.key = "ssl.backlog", .type = integer, .min = 1, .max = 2147483647, .doc = kAsForAmqp},
      {.key = "ssl.certfile",
       .doc = "As in `ssl_options`. Without it, `ssl_options` supplies every value that is not set "
              "here."},
      {.key = "ssl.keyfile", .doc = kAsSslOptions},
      {.key = "ssl.cacertfile", .doc = kAsSslOptions},
      {.key = "ssl.password", .secret = true, .doc = kAsSslOptions},
      {.key = "ssl.verify",
       .type = choice,
       .choices = "verify_none|verify_peer",
       .doc = kAsSslOptions},
      {.key = "ssl.fail_if_no_peer_cert",
       .type = boolean,
       .default_text = boolean_default(defaults::kTlsFailIfNoPeerCert),
       .doc = kAsSslOptions},
      {.key = "ssl.depth", .type = integer, .max = 255, .doc = kAsSslOptions},
      {.key = "ssl.versions.$num",
       .type = choice,
       .choices = "tlsv1.3|tlsv1.2|tlsv1.1|tlsv1",
       .doc = kAsSslOptions},
      {.key = "ssl.ciphers.$num", .doc = kAsSslOptions},
      {.key = "ssl.honor_cipher_order",
       .type = boolean,
       .default_text = boolean_default(defaults::kTlsHonorCipherOrder),
       .doc = kAsSslOptions},
      {.key = "ws_path", .default_text = "/ws", .doc = "The path of the WebSocket."},
      {.key = "max_connections",
       .type = integer,
       .default_text = number_default<defaults::kWebMaxConnections>(),
       .infinity = true,
       .doc = "Further upgrade requests are answered with 503."},
      {.key = "proxy_protocol",
       .type = boolean,
       .default_text = boolean_default(defaults::kProxyProtocol),
       .doc = "Every connection begins with a PROXY header."},
      {.key = "ws_opts.max_frame_size",
       .type = size,
       .default_text = number_default<defaults::kWebMaxFrameSize>(),
       .min = 1,
       .unit = "bytes",
       .infinity = true,
       .doc = "A larger WebSocket frame closes the connection with 1009. The protocol's own limit "
              "always applies."},
      {.key = "ws_opts.idle_timeout",
       .type = duration,
       .default_text = number_default<defaults::kWebIdleTimeoutMs>(),
       .min = 1,
       .unit = "ms",
       .infinity = true,
       .doc = "Closes a connection whose client sends nothing for this long."},
      {.key = "ws_opts.compress",
       .type = boolean,
       .default_text = "false",
       .state = OptionState::accepted,
       .doc = "Messages are not compressed."},
  };
}

}  // namespace

const std::vector<OptionSpec>& mqtt_options() {
  using enum OptionType;
  static const OptionRows table = rows_of_plugin(
      "mqtt",
      plain_port_rows("An MQTT listener: a port, `address:port`, or `none`. The default is port "
                      "1883 on all interfaces."),
      {
          {.key = "allow_anonymous",
           .type = boolean,
           .default_text = boolean_default(defaults::kMqttAllowAnonymous),
           .doc = "A client without a user name logs in as `mqtt.default_user`, or as "
                  "`anonymous_login_user` if only that is set."},
          {.key = "vhost",
           .default_text = word_default(defaults::kVhost),
           .doc = "The virtual host of a client for which nothing else names one."},
          {.key = "exchange",
           .default_text = word_default(defaults::kTopicExchange),
           .doc = "The topic exchange that carries MQTT messages."},
          {.key = "prefetch",
           .type = integer,
           .default_text = number_default<defaults::kMqttPrefetch>(),
           .max = 65535,
           .doc = "The most unacknowledged deliveries of one client; 0 means no limit."},
          {.key = "max_session_expiry_interval_seconds",
           .type = duration,
           .default_text = number_default<defaults::kMqttMaxSessionExpiryS>(),
           .unit = "s",
           .infinity = true,
           .doc = "The longest time for which a session outlives its connection."},
          {.key = "subscription_ttl",
           .type = duration,
           .unit = "ms",
           .infinity = true,
           .doc = "The older name of that limit, in milliseconds."},
          {.key = "durable_queue_type",
           .type = choice,
           .default_text = "classic",
           .choices = "classic|quorum",
           .doc = "The type of the queue of a session that outlives its connection."},
          {.key = "disconnect_on_unauthorized",
           .type = boolean,
           .default_text = boolean_default(defaults::kMqttDisconnectOnUnauthorized),
           .doc = "A refused PUBLISH or SUBSCRIBE closes the connection."},
          {.key = "message_interceptors.incoming.set_client_id_annotation.enabled",
           .type = boolean,
           .default_text = boolean_default(defaults::kMqttAnnotatesClientId),
           .doc = "Each message of an MQTT client gets the header `x-opt-mqtt-client-id`."},
          {.key = "topic_alias_maximum",
           .type = integer,
           .default_text = number_default<defaults::kMqttTopicAliasMaximum>(),
           .max = 65535,
           .doc = "The number of topic aliases that a client may use."},
          {.key = "max_packet_size_unauthenticated",
           .type = size,
           .default_text = number_default<defaults::kMqttMaxPacketUnauthenticated>(),
           .min = 2,
           .max = 268'435'460,
           .unit = "bytes",
           .doc = "The largest CONNECT packet."},
          {.key = "max_packet_size_authenticated",
           .type = size,
           .default_text = number_default<defaults::kMqttMaxPacketAuthenticated>(),
           .min = 2,
           .max = 536'870'912,
           .unit = "bytes",
           .doc = "The largest packet after the login."},
          {.key = "mailbox_soft_limit",
           .type = integer,
           .default_text = number_default<defaults::kMqttMailboxSoftLimit>(),
           .doc = "A subscriber that does not read loses the QoS 0 messages beyond this backlog; 0 "
                  "= no limit."},
          {.key = "retained_messages_max_bytes",
           .type = size,
           .default_text = number_default<defaults::kMqttStateBytes>(),
           .max = 536'870'912,
           .unit = "bytes",
           .doc = "The most memory for the retained messages of the whole cluster."},
          {.key = "sessions_max_bytes",
           .type = size,
           .default_text = number_default<defaults::kMqttStateBytes>(),
           .max = 536'870'912,
           .unit = "bytes",
           .doc = "The most memory for the sessions, wills and QoS 2 messages in flight of the "
                  "whole cluster."},
          {.key = "ssl_cert_client_id_from",
           .type = choice,
           .choices = "distinguished_name|common_name|subject_alternative_name|subject_alt_name",
           .doc = "On a TLS port, the client id must equal this part of the client's certificate."},
          {.key = "ssl_cert_login_san_type",
           .type = choice,
           .default_text = word_default(defaults::kCertLoginSanType),
           .choices = "dns|ip|email|uri|other_name",
           .doc = "The kind of alternative name that is the client id."},
          {.key = "ssl_cert_login_san_index",
           .type = integer,
           .default_text = "0",
           .max = 255,
           .doc = "The index of that name among those of its kind."},
          {.key = "sparkplug",
           .type = boolean,
           .default_text = "false",
           .state = OptionState::accepted,
           .doc =
               "Topics with dots, such as `spBv1.0`, always arrive unchanged. Their routing keys "
               "keep the dot, and never have `___` in its place."},
          {.key = "retained_message_store",
           .state = OptionState::accepted,
           .doc = "Retained messages are always replicated and kept on disc."},
      });
  return table;
}

const std::vector<OptionSpec>& stomp_options() {
  using enum OptionType;
  static const OptionRows table = rows_of_plugin(
      "stomp",
      plain_port_rows("A STOMP listener: a port, `address:port`, or `none`. The default is port "
                      "61613 on all interfaces."),
      {
          {.key = "default_vhost",
           .default_text = word_default(defaults::kVhost),
           .doc = "The virtual host of a client that sends no `host` header."},
          {.key = "default_topic_exchange",
           .default_text = word_default(defaults::kTopicExchange),
           .doc = "The exchange of `/topic/` destinations."},
          {.key = "default_nack_requeue",
           .type = boolean,
           .default_text = boolean_default(defaults::kStompNackRequeue),
           .doc = "A NACK without a `requeue` header returns the message to its queue."},
          {.key = "implicit_connect",
           .type = boolean,
           .default_text = boolean_default(defaults::kStompImplicitConnect),
           .doc = "A client that leaves out CONNECT logs in as the default user."},
          {.key = "hide_server_info",
           .type = boolean,
           .default_text = boolean_default(defaults::kStompHideServerInfo),
           .doc = "CONNECTED has no `server` header."},
          {.key = "max_frame_size",
           .type = size,
           .default_text = number_default<defaults::kStompMaxFrameSize>(),
           .min = 1,
           .max = 536'870'912,
           .unit = "bytes",
           .doc = "The largest frame that a client may send."},
      });
  return table;
}

const std::vector<OptionSpec>& stream_options() {
  using enum OptionType;
  constexpr const char* kOwnFlowControl = "The node's own flow control pauses publishers.";
  static const OptionRows table = rows_of_plugin(
      "stream",
      listener_rows("A listener of the stream protocol: a port, `address:port`, or `none`. The "
                    "default is port 5552 on all interfaces."),
      {
          {.key = "frame_max",
           .type = size,
           .default_text = number_default<defaults::kStreamFrameMax>(),
           .max = 2147483647,
           .unit = "bytes",
           .doc = "The largest frame that the node proposes to a client; 0 = no limit."},
          {.key = "heartbeat",
           .type = integer,
           .default_text = number_default<defaults::kStreamHeartbeatS>(),
           .max = 65535,
           .doc = "The heartbeat interval in seconds that the node proposes; 0 = none."},
          {.key = "advertised_host",
           .doc = "The host at which clients are told to find this node."},
          {.key = "advertised_port",
           .type = integer,
           .min = 1,
           .max = 65535,
           .doc = "The port at which clients are told to find this node."},
          {.key = "advertised_tls_host", .doc = "Replaces `advertised_host` for TLS clients."},
          {.key = "advertised_tls_port",
           .type = integer,
           .min = 1,
           .max = 65535,
           .doc = "The port at which TLS clients are told to find this node."},
          {.key = "initial_credits",
           .type = integer,
           .state = OptionState::accepted,
           .doc = kOwnFlowControl},
          {.key = "credits_required_for_unblocking",
           .type = integer,
           .state = OptionState::accepted,
           .doc = kOwnFlowControl},
          {.key = "ssl_cert_login",
           .type = boolean,
           .default_text = boolean_default(defaults::kSslCertLogin),
           .state = OptionState::accepted,
           .doc = "A client logs in with its certificate through the mechanism `EXTERNAL`."},
      });
  return table;
}

const std::vector<OptionSpec>& websocket_options() {
  using enum OptionType;
  static const OptionRows table = [] {
    OptionRows rows =
        rows_of_plugin("web_mqtt",
                       websocket_rows("15675",
                                      "The TLS port; 15676 if another `ssl` key is set. "
                                      "`tcp.listener = none` closes the unencrypted port."),
                       {});
    const OptionRows stomp = rows_of_plugin(
        "web_stomp",
        websocket_rows("15674",
                       "The TLS port; 15673 if another `ssl` key is set. `tcp.listener = none` "
                       "closes the unencrypted port."),
        {{.key = "ws_frame",
          .type = choice,
          .default_text = word_default(defaults::kWebStompFrame),
          .choices = "text|binary",
          .doc = "The type of the server's WebSocket frames. A body that is not UTF-8 is always "
                 "sent as binary."},
         {.key = "use_http_auth",
          .type = boolean,
          .default_text = boolean_default(defaults::kWebStompHttpAuth),
          .doc = "The Basic credentials of the upgrade request are used if CONNECT has none."}});
    rows.insert(rows.end(), stomp.begin(), stomp.end());
    rows.push_back(
        {.key = "management.websocket",
         .type = boolean,
         .default_text = boolean_default(defaults::kManagementWebsocket),
         .doc = "The management port takes WebSocket connections for AMQP 0-9-1, 1.0 and MQTT."});
    return rows;
  }();
  return table;
}

}  // namespace warren::config
