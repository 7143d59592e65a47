#include "node/migration/mqtt/session_queues.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

#include "node/broker/routing/mqtt_bindings.h"
#include "node/broker/routing/stable_hash.h"
#include "node/message/conversion.h"
#include "node/migration/mqtt/marks.h"
#include "node/protocols/mqtt/state/stored_message.h"

namespace warren::migration {

namespace {

constexpr const char* kProxyQosHeader = "x-mqtt-publish-qos";

bool is_before_3_dot(int minor, std::string_view version) {
  if (!version.starts_with("3.")) return false;
  int found = 0;
  std::from_chars(version.data() + 2, version.data() + version.size(), found);
  return found < minor;
}

}  // namespace

bool has_mqtt_proxy(const Estate& estate) { return is_before_3_dot(12, estate.version); }
bool has_mqtt5(const Estate& estate) { return !is_before_3_dot(13, estate.version); }

bool is_session_queue(const metadata::QueueDef& queue) {
  return queue.name.starts_with(broker::routing::kMqttQueuePrefix) && !queue.exclusive &&
         !queue.auto_delete;
}

/// The proxy disconnects a client that subscribes with QoS 0 and finds a durable queue for that.
bool needs_stand_in(std::string_view queue, const Estate& estate) {
  return queue.starts_with(broker::routing::kMqttQueuePrefix) &&
         (queue.ends_with("/shared") || (queue.ends_with("qos0") && has_mqtt_proxy(estate)));
}

ObjectName name_on_old(const ObjectName& queue, const Estate& estate) {
  if (!needs_stand_in(queue.name, estate)) return queue;
  return {queue.vhost,
          fmt::format("{}mqtt.{:016x}", kOwnPrefix, broker::routing::stable_hash(queue.name))};
}

bool is_paired(const Context& context, const metadata::QueueDef& queue) {
  const json::object mark = read_mark(context, MarkKind::queue, {queue.vhost, queue.name});
  return is_of_this_attempt(mark, context.record) && number_in(mark, "uid") == queue.uid;
}

std::string session_record(const shovel::Incoming& message, std::string_view exchange,
                           bool from_proxy, std::uint64_t ttl_ms, Millis wall_ms) {
  amqp::BasicProperties basic = *amqp::decode_properties(message.properties);
  if (from_proxy) {
    const FieldValue* qos = basic.headers ? basic.headers->find(kProxyQosHeader) : nullptr;
    basic.delivery_mode = qos != nullptr && qos->as_int() == 0 ? 1 : 2;
  }
  if (basic.headers) {
    // A subscriber would get these as user properties.
    for (const char* name : {kProxyQosHeader, "x-mqtt-dup", "x-delivery-count"})
      basic.headers->erase(name);
    if (basic.headers->empty()) basic.headers.reset();
  }
  // A message with an expiry interval has the second of its arrival as its timestamp.
  const auto now = static_cast<std::uint64_t>(wall_ms);
  const std::uint64_t stamped = std::min(now, (basic.timestamp.value_or(0) + 1) * 1000);
  const std::uint64_t arrived = basic.expiration && now - stamped < ttl_ms ? stamped : now;
  const std::string properties = amqp::encode_properties(basic);
  const auto make = [&](std::string_view body, const broker::NativeSection* native) {
    return broker::mqtt_state::make_record(exchange, message.routing_key, properties, body, native,
                                           arrived);
  };
  if (!basic.expiration) return make(message.body, nullptr);
  // Only a message with an MQTT section is delivered with the rest of its interval.
  const std::string head = make({}, nullptr);
  const std::string section =
      broker::section_for(broker::NativeFormat::mqtt, broker::MessageView(head.data()));
  const broker::NativeSection native{broker::NativeFormat::mqtt, section};
  return make(message.body, &native);
}

std::string properties_for_proxy(std::string_view properties) {
  auto basic = amqp::decode_properties(properties);
  if (!basic) return std::string(properties);
  if (!basic->headers) basic->headers.emplace();
  basic->headers->set(kProxyQosHeader,
                      FieldValue(static_cast<std::int8_t>(basic->delivery_mode == 2 ? 1 : 0)));
  return amqp::encode_properties(*basic);
}

}  // namespace warren::migration
