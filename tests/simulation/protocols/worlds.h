#pragma once
// The clients of each wire protocol, which use the shipped sessions.

#include <memory>
#include <string_view>

#include "cluster/metadata/compat_level.h"
#include "tests/simulation/queues/protocol_clients.h"

namespace warren::simulation {

/// Stored sessions, QoS 1 and 2, wills and retained messages.
std::unique_ptr<ProtocolClients> make_mqtt_clients(World& world, ClientNetwork& network);
/// MQTT devices that move between the nodes, mostly with clean sessions.
std::unique_ptr<ProtocolClients> make_roaming_clients(World& world, ClientNetwork& network);
/// Their client ids begin with this.
inline constexpr std::string_view kRoamerId = "roamer";
/// Deduplication, stored offsets, a single active consumer, filters and retention.
std::unique_ptr<ProtocolClients> make_stream_clients(World& world, ClientNetwork& network);
/// Outcomes, links across failovers, and the quorum queues of the cluster's `level`, 4.2 or 4.3.
std::unique_ptr<ProtocolClients> make_amqp10_clients(World& world, ClientNetwork& network,
                                                     metadata::CompatLevel level);

}  // namespace warren::simulation
