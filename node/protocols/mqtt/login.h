#pragma once
// Decides as which user and in which virtual host an MQTT client logs in. Pure.

#include <string>

#include "base/result.h"
#include "node/access/sasl.h"
#include "node/broker/client.h"
#include "node/protocols/mqtt/mqtt.h"
#include "node/wire/mqtt/packets.h"

namespace warren::metadata {
class Catalogue;
}

namespace warren::broker {

struct MqttLogin {
  const char* mechanism{"PLAIN"};
  access::SaslClaim claim;
  std::string vhost;
};

/// Errors: unauthenticated: the client has given too little to name a user.
Result<MqttLogin> mqtt_login_of(const mqtt::Connect& connect, const PeerInfo& peer,
                                const MqttOptions& options, const metadata::Catalogue& catalogue);

}  // namespace warren::broker
