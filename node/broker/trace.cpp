#include "node/broker/trace.h"

#include "node/message/conversion.h"
#include "node/message/properties.h"
#include "node/broker/broker.h"

namespace warren::broker {

namespace {

/// Numbers as signed 32-bit ones: the Java client reads no unsigned bytes and drops the connection.
FieldTable describe(MessageView message, const std::string& node, const VhostRuntime& vhost,
                    const TracedClient& client) {
  FieldTable about;
  about.set("exchange_name", FieldValue(std::string(message.exchange())));
  about.set("routing_keys", FieldValue(FieldArray{FieldValue(std::string(message.routing_key()))}));
  FieldTable properties;
  if (auto decoded = amqp::decode_properties(basic_properties(message))) {
    if (decoded->headers) properties.set("headers", FieldValue(*decoded->headers));
    if (decoded->content_type) properties.set("content_type", FieldValue(*decoded->content_type));
    if (decoded->delivery_mode) properties.set("delivery_mode", FieldValue(std::int32_t{*decoded->delivery_mode}));
    if (decoded->priority) properties.set("priority", FieldValue(std::int32_t{*decoded->priority}));
    if (decoded->correlation_id) properties.set("correlation_id", FieldValue(*decoded->correlation_id));
    if (decoded->reply_to) properties.set("reply_to", FieldValue(*decoded->reply_to));
    if (decoded->message_id) properties.set("message_id", FieldValue(*decoded->message_id));
  }
  about.set("properties", FieldValue(std::move(properties)));
  about.set("node", FieldValue(node));
  about.set("vhost", FieldValue(vhost.name));
  about.set("connection", FieldValue(std::string(client.connection)));
  about.set("channel", FieldValue(static_cast<std::int32_t>(client.channel)));
  about.set("user", FieldValue(std::string(client.user)));
  return about;
}

std::string properties_with(FieldTable headers) {
  amqp::BasicProperties properties;
  properties.headers = std::move(headers);
  return amqp::encode_properties(properties);
}

constexpr const char* kTraceExchange = "amq.rabbitmq.trace";

}  // namespace

void trace_publish(Broker& broker, VhostRuntime& vhost, const TracedClient& client,
                   MessageView message, const std::vector<std::string>& queues) {
  FieldTable about = describe(message, broker.options().node_name, vhost, client);
  FieldArray routed;
  for (const auto& queue : queues) routed.emplace_back(FieldValue(queue));
  about.set("routed_queues", FieldValue(std::move(routed)));
  const std::string key = "publish." + std::string(message.exchange());
  broker.publish_internal(vhost, kTraceExchange, {&key, 1}, properties_with(std::move(about)), message.body());
}

void trace_delivery(Broker& broker, VhostRuntime& vhost, const TracedClient& client,
                    const metadata::QueueDef& queue, const Delivery& delivery) {
  if (delivery.message.exchange() == kTraceExchange) return;  // copies are not copied again
  FieldTable about = describe(delivery.message, broker.options().node_name, vhost, client);
  about.set("redelivered", FieldValue(static_cast<std::int32_t>(delivery.redelivered ? 1 : 0)));
  const std::string key = "deliver." + queue.name;
  broker.publish_internal(vhost, kTraceExchange, {&key, 1}, properties_with(std::move(about)),
                          delivery.message.body());
}

}  // namespace warren::broker
