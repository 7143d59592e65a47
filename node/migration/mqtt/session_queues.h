#pragma once
// The rules under which the lanes of node/migration/queues carry the messages of persistent MQTT
// sessions. Pure.

#include <cstdint>
#include <string>
#include <string_view>

#include "node/migration/core/part.h"
#include "node/shovel/client.h"

namespace warren::migration {

/// Before RabbitMQ 3.12, the MQTT plugin was a proxy that spoke AMQP to its own broker.
bool has_mqtt_proxy(const Estate& estate);
bool has_mqtt5(const Estate& estate);

/// Whether the queue belongs to a persistent session or to a shared subscription.
bool is_session_queue(const metadata::QueueDef& queue);
/// Whether the old broker cannot keep this MQTT queue. A queue of the migration then collects its
/// messages there.
bool needs_stand_in(std::string_view queue, const Estate& estate);
/// The name of any queue on the old broker, which differs only for a stand-in.
ObjectName name_on_old(const ObjectName& queue, const Estate& estate);
/// False while the old broker's queue may hold the messages of a session that was discarded here.
bool is_paired(const Context& context, const metadata::QueueDef& queue);

/// The record for a message from the queue of a session. Requires: the properties are valid.
std::string session_record(const shovel::Incoming& message, std::string_view exchange,
                           bool from_proxy, std::uint64_t ttl_ms, Millis wall_ms);
/// Adds the header from which the proxy takes the QoS of a message.
std::string properties_for_proxy(std::string_view properties);

}  // namespace warren::migration
