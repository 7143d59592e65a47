#pragma once
// The settings of MQTT, STOMP, their WebSocket forms and the stream protocol. Values, read at the
// start only.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "node/config/settings.h"

namespace warren::config {

/// The ports of one plugin.
struct PortSettings {
  std::vector<Listener> addresses;
  SocketSettings sockets;
  TlsSettings tls;
  bool proxy_protocol{false};
};

struct MqttSettings {
  PortSettings ports;
  bool allow_anonymous{true};
  std::string default_user, default_pass, vhost, exchange, durable_queue_type;
  std::int64_t prefetch{0}, topic_alias_maximum{0}, mailbox_soft_limit{0};
  std::int64_t max_session_expiry_s{0};  ///< may be kInfinity
  std::int64_t max_packet_size_unauthenticated{0}, max_packet_size_authenticated{0};
  std::int64_t retained_messages_max_bytes{0}, sessions_max_bytes{0};
  std::int64_t login_timeout_ms{0};
  bool disconnect_on_unauthorized{true};
  bool ssl_cert_login{false};
  bool annotates_client_id{false};
  std::string client_id_from;  ///< a part of the certificate; empty: any client id is allowed
  std::string client_id_san_type;
  std::int64_t client_id_san_index{0};
};

struct StompSettings {
  PortSettings ports;
  std::string default_user, default_pass, default_vhost, default_topic_exchange;
  bool default_nack_requeue{true}, implicit_connect{false};
  bool ssl_cert_login{false}, hide_server_info{false};
  std::int64_t login_timeout_ms{0}, max_frame_size{0};
};

struct StreamSettings {
  PortSettings ports;
  std::int64_t frame_max{0}, heartbeat_s{0};
  Listener advertised, advertised_tls;  ///< a part that is not set is empty or 0
};

struct WebSocketSettings {
  PortSettings ports;
  std::string path;
  std::int64_t max_connections{kInfinity}, max_frame_size{kInfinity}, idle_timeout_ms{kInfinity};
};

struct ProtocolSettings {
  MqttSettings mqtt;
  StompSettings stomp;
  WebSocketSettings web_mqtt, web_stomp;
  bool web_stomp_binary{false}, web_stomp_http_auth{false};
  bool management_websocket{true};
  StreamSettings stream;
  std::int64_t outage_wait_ms{0};  ///< for all protocols
};

/// Cannot fail, because load_config has checked every value.
ProtocolSettings make_protocol_settings(const Config& config);

}  // namespace warren::config
