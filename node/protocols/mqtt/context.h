#pragma once
// The state that the parts of one MQTT connection share. Owner: its session.

#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "node/clients/caller.h"
#include "node/protocols/mqtt/mqtt.h"
#include "node/protocols/mqtt/state/session_handle.h"
#include "node/wire/mqtt/packets.h"

namespace warren::broker {

class MqttRetainedWalks;

/// The limits that a client has named in CONNECT.
struct MqttClientLimits {
  std::uint16_t receive_maximum{65'535};
  std::uint16_t topic_alias_maximum{0};
  std::uint32_t maximum_packet_size{mqtt::kVarintMax};
  /// False if CONNACK had no room for the node's own receive maximum.
  bool knows_receive_maximum{true};
};

struct MqttFailure {
  mqtt::Reason reason;
  std::string text;
};

struct MqttContext {
  MqttContext(ClientSession& owner, const MqttOptions& settings, mqtt::Version spoken)
      : session(owner), options(settings), version(spoken), caller(owner, 0) {}

  Broker& broker() const { return caller.broker(); }
  /// Has the connection closed at the end of the turn. The first failure counts.
  void fail(mqtt::Reason reason, std::string text) {
    if (!failure) failure = MqttFailure{reason, std::move(text)};
    session.touch();
  }

  ClientSession& session;
  const MqttOptions& options;
  const mqtt::Version version;
  Caller caller;
  mqtt_state::SessionHandle handle;
  MqttClientLimits limits;
  std::uint32_t session_expiry_s{0};
  bool has_no_local{false};                    ///< a subscription has the option no-local
  MqttRetainedWalks* retained_walks{nullptr};  ///< set while the connection has a subscriber
  std::optional<MqttFailure> failure;
  bool awaits_majority{false};         ///< the next packet would change the metadata
  std::optional<Millis> outage_since;  ///< the beginning of that wait
};

inline mqtt::Reason mqtt_reason_of(const Error& error) {
  if (access::is_backend_failure(error)) return mqtt::Reason::server_unavailable;
  switch (error.code) {
    case Errc::permission_denied: return mqtt::Reason::not_authorized;
    case Errc::exhausted: return mqtt::Reason::quota_exceeded;
    default: return mqtt::Reason::unspecified_error;
  }
}

}  // namespace warren::broker
