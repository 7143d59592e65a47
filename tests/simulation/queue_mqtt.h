#pragma once
// MQTT devices that use the shipped sessions: stored sessions, QoS 1 and 2, wills and retained
// messages.

#include <memory>

#include "tests/simulation/protocol_clients.h"

namespace warren::simulation {

std::unique_ptr<ProtocolClients> make_mqtt_clients(World& world, ClientNetwork& network);

}  // namespace warren::simulation
