#include "node/control/messages/message_row.h"

#include <algorithm>

#include "base/text.h"
#include "cluster/transport/auth/crypto.h"
#include "node/broker/definitions/definitions.h"
#include "node/message/conversion.h"
#include "node/message/text_properties.h"

namespace warren::server {

namespace json = boost::json;

json::object properties_json(std::string_view wire) {
  json::object out;
  const auto decoded = amqp::decode_properties(wire);
  if (!decoded) return out;
  const amqp::BasicProperties& p = *decoded;
  const auto put = [&out](const char* name, const auto& value) {
    if (value) out[name] = *value;
  };
  for (const auto& [name, property] : amqp::kTextProperties) put(name, p.*property);
  if (p.headers) out["headers"] = broker::table_to_json(*p.headers);
  put("delivery_mode", p.delivery_mode);
  put("priority", p.priority);
  put("timestamp", p.timestamp);
  return out;
}

json::object message_row(const broker::MessageView& message, const PayloadPart& part) {
  const std::string_view body = message.body();
  std::string_view shown = body.substr(std::min(part.from, body.size()), part.most);
  std::string_view text = shown;
  // The last character may have been cut. It has four bytes at most.
  for (int i = 0; i < 3 && text.size() + part.from < body.size() && !is_utf8(text); ++i)
    text.remove_suffix(std::min<std::size_t>(1, text.size()));
  const bool is_text = is_utf8(text);
  return {{"arrived_at", message.timestamp_ms()},
          {"exchange", json::string(message.exchange())},
          {"routing_key", json::string(message.routing_key())},
          {"properties", properties_json(broker::basic_properties(message))},
          {"payload_bytes", body.size()},
          {"payload", is_text ? std::string(text) : transport::to_base64(shown)},
          {"payload_encoding", is_text ? "string" : "base64"}};
}

}  // namespace warren::server
