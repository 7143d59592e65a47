#pragma once
// The interface through which a node serves MQTT 3.1, 3.1.1 and 5.0.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "base/clock.h"
#include "base/defaults.h"
#include "node/clients/protocol.h"

namespace warren::broker {

/// The fields are named after the settings `mqtt.*`.
struct MqttOptions {
  bool allow_anonymous{defaults::kMqttAllowAnonymous};
  std::string default_user{defaults::kUser}, default_pass{defaults::kPassword};
  std::string vhost{defaults::kVhost};
  std::string exchange{defaults::kTopicExchange};
  std::uint16_t prefetch{defaults::kMqttPrefetch};
  std::uint32_t max_session_expiry_s{defaults::kMqttMaxSessionExpiryS};  ///< 0xFFFFFFFF = no limit
  std::string durable_queue_type;                                        ///< empty = classic
  bool disconnect_on_unauthorized{defaults::kMqttDisconnectOnUnauthorized};
  std::uint16_t topic_alias_maximum{defaults::kMqttTopicAliasMaximum};
  std::size_t max_packet_size_unauthenticated{defaults::kMqttMaxPacketUnauthenticated};
  std::size_t max_packet_size_authenticated{defaults::kMqttMaxPacketAuthenticated};
  std::uint32_t mailbox_soft_limit{
      defaults::kMqttMailboxSoftLimit};  ///< 0 = QoS 0 messages are never dropped
  Millis login_timeout_ms{defaults::kLoginTimeoutMs};
  bool ssl_cert_login{defaults::kSslCertLogin};
  bool annotates_client_id{
      defaults::kMqttAnnotatesClientId};  ///< the interceptor set_client_id_annotation
  bool web{false};                        ///< the connection is listed as "Web MQTT"
};

/// Requires: `options` outlive the session.
std::unique_ptr<Protocol> make_mqtt_session(Broker& broker, SessionDriver& driver, PeerInfo peer,
                                            const MqttOptions& options);

/// Lets consumers of other protocols read the properties of MQTT messages. Every node calls it
/// once, also if it serves no MQTT clients.
void install_mqtt_converter();

}  // namespace warren::broker
