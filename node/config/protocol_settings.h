#pragma once
// The settings of MQTT, STOMP, their WebSocket forms and the stream protocol. Values, read at the
// start only.

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/defaults.h"
#include "node/config/settings.h"

namespace warren::config {

/// The ports of one plugin.
struct PortSettings {
  std::vector<Listener> addresses;
  SocketSettings sockets;
  TlsSettings tls;
  bool proxy_protocol{defaults::kProxyProtocol};
};

struct MqttSettings {
  PortSettings ports;
  bool allow_anonymous{defaults::kMqttAllowAnonymous};
  std::string default_user, default_pass, vhost, exchange, durable_queue_type;
  std::int64_t prefetch{defaults::kMqttPrefetch};
  std::int64_t topic_alias_maximum{defaults::kMqttTopicAliasMaximum};
  std::int64_t mailbox_soft_limit{defaults::kMqttMailboxSoftLimit};
  std::int64_t max_session_expiry_s{defaults::kMqttMaxSessionExpiryS};  ///< may be kInfinity
  std::int64_t max_packet_size_unauthenticated{defaults::kMqttMaxPacketUnauthenticated};
  std::int64_t max_packet_size_authenticated{defaults::kMqttMaxPacketAuthenticated};
  std::int64_t retained_messages_max_bytes{defaults::kMqttStateBytes};
  std::int64_t sessions_max_bytes{defaults::kMqttStateBytes};
  std::int64_t login_timeout_ms{defaults::kLoginTimeoutMs};
  bool disconnect_on_unauthorized{defaults::kMqttDisconnectOnUnauthorized};
  bool ssl_cert_login{defaults::kSslCertLogin};
  bool annotates_client_id{defaults::kMqttAnnotatesClientId};
  std::string client_id_from;  ///< a part of the certificate; empty: any client id is allowed
  std::string client_id_san_type;
  std::int64_t client_id_san_index{0};
};

struct StompSettings {
  PortSettings ports;
  std::string default_user, default_pass, default_vhost, default_topic_exchange;
  bool default_nack_requeue{defaults::kStompNackRequeue};
  bool implicit_connect{defaults::kStompImplicitConnect};
  bool ssl_cert_login{defaults::kSslCertLogin};
  bool hide_server_info{defaults::kStompHideServerInfo};
  std::int64_t login_timeout_ms{defaults::kLoginTimeoutMs};
  std::int64_t max_frame_size{defaults::kStompMaxFrameSize};
};

struct StreamSettings {
  PortSettings ports;
  std::int64_t frame_max{defaults::kStreamFrameMax};
  std::int64_t heartbeat_s{defaults::kStreamHeartbeatS};
  Listener advertised, advertised_tls;  ///< a part that is not set is empty or 0
};

struct WebSocketSettings {
  PortSettings ports;
  std::string path;
  std::int64_t max_connections{defaults::kWebMaxConnections},
      max_frame_size{defaults::kWebMaxFrameSize}, idle_timeout_ms{defaults::kWebIdleTimeoutMs};
};

struct ProtocolSettings {
  MqttSettings mqtt;
  StompSettings stomp;
  WebSocketSettings web_mqtt, web_stomp;
  bool web_stomp_binary{defaults::kWebStompFrame == "binary"};
  bool web_stomp_http_auth{defaults::kWebStompHttpAuth};
  bool management_websocket{defaults::kManagementWebsocket};
  StreamSettings stream;
  std::int64_t outage_wait_ms{defaults::kOutageWaitMs};  ///< for all protocols
};

/// Cannot fail, because load_config has checked every value.
ProtocolSettings make_protocol_settings(const Config& config);

}  // namespace warren::config
