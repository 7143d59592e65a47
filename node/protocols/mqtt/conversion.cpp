#include "node/protocols/mqtt/conversion.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <variant>

#include "base/text.h"
#include "node/broker/routing/mqtt_bindings.h"
#include "node/message/conversion.h"
#include "node/message/frame_fit.h"
#include "node/protocols/mqtt/mqtt.h"
#include "node/wire/amqp10/message/to_mqtt.h"
#include "node/wire/mqtt/topic.h"

namespace warren::broker {
namespace {

using mqtt::PropertyId;

constexpr const char* kReplyTopicHeader = "x-reply-to-topic";
constexpr const char* kCorrelationHeader = "x-correlation-id";

amqp::BasicProperties mqtt_section_to_basic(std::string_view bytes) {
  amqp::BasicProperties out;
  const auto section = mqtt::decode_section(bytes);
  if (!section) return out;
  FieldTable headers;
  std::set<std::string_view> names{kReplyTopicHeader, kCorrelationHeader};
  // An earlier release has stored any number of user properties. These fill the usual frame.
  constexpr std::size_t kConvertedMax = 16'384;
  std::size_t user_properties = 0;
  mqtt::FieldReader list(section->properties.encoded);
  for (mqtt::Property property; mqtt::next_property(list, property);) {
    if (property.id == PropertyId::user_property && ++user_properties > kConvertedMax) continue;
    const std::string text(property.text);
    const bool is_short = text.size() <= kMaxNameBytes;
    if (property.id == PropertyId::content_type && is_short)
      out.content_type = text;
    else if (property.id == PropertyId::correlation_data && is_short && mqtt::valid_string(text))
      out.correlation_id = text;
    else if (property.id == PropertyId::correlation_data)
      headers.set(kCorrelationHeader, FieldValue(text));
    else if (property.id == PropertyId::response_topic)
      headers.set(kReplyTopicHeader, FieldValue(mqtt::to_routing_key(text)));
    else if (property.id == PropertyId::user_property && property.name.size() <= kMaxNameBytes &&
             names.insert(property.name).second)
      headers.entries().emplace_back(property.name, FieldValue(text));
  }
  if (user_properties > kConvertedMax)
    headers.set(std::string(amqp::kOmittedHeaders),
                FieldValue(static_cast<std::int32_t>(user_properties - kConvertedMax)));
  if (!headers.empty()) out.headers = std::move(headers);
  return out;
}

std::optional<std::string> user_property_text(const FieldValue& value) {
  if (value.is_void()) return std::string();
  if (const auto text = value.as_string()) return std::string(*text);
  if (const bool* truth = std::get_if<bool>(&value.v)) return *truth ? "true" : "false";
  if (const auto number = value.as_int()) return std::to_string(*number);
  if (const float* real = std::get_if<float>(&value.v)) return fmt::format("{}", *real);
  if (const double* real = std::get_if<double>(&value.v)) return fmt::format("{}", *real);
  return std::nullopt;
}

bool fits_mqtt_string(std::string_view text) {
  return text.size() <= mqtt::kStringMax && mqtt::valid_string(text);
}

std::string mqtt_section_from_basic(const amqp::BasicProperties& basic) {
  std::string list;
  if (basic.content_type && fits_mqtt_string(*basic.content_type))
    mqtt::put_property(list, PropertyId::content_type, *basic.content_type);
  std::optional<std::string> correlation = basic.correlation_id, response_topic;
  const FieldTable none;
  for (const auto& [name, value] : basic.headers ? *basic.headers : none) {
    const auto text = user_property_text(value);
    if (!text || text->size() > mqtt::kStringMax) continue;
    if (name == kCorrelationHeader)
      correlation = text;
    else if (name == kReplyTopicHeader)
      mqtt::to_topic(*text, response_topic.emplace());
    else if (mqtt::valid_string(name) && mqtt::valid_string(*text))
      mqtt::put_user_property(list, name, *text);
  }
  if (response_topic) mqtt::put_property(list, PropertyId::response_topic, *response_topic);
  if (correlation) mqtt::put_property(list, PropertyId::correlation_data, *correlation);
  mqtt::Section section;
  section.qos = basic.delivery_mode == 2 ? 1 : 0;
  section.properties = {list};
  std::string bytes;
  mqtt::encode_section(section, bytes);
  return bytes;
}

std::string_view mqtt_group_key(std::string_view bytes, const GroupBy& by, std::string&) {
  const auto section = mqtt::decode_section(bytes);
  if (!section || by.part != GroupBy::Part::header) return {};
  mqtt::FieldReader list(section->properties.encoded);
  for (mqtt::Property property; mqtt::next_property(list, property);)
    if (property.id == PropertyId::user_property && property.name == by.header)
      return property.text;
  return {};
}

NativeId mqtt_native_id(std::string_view bytes, IdProperty wanted) {
  const auto section = mqtt::decode_section(bytes);
  if (!section || wanted != IdProperty::correlation_id) return {};
  mqtt::FieldReader list(section->properties.encoded);
  for (mqtt::Property property; mqtt::next_property(list, property);)
    if (property.id == PropertyId::correlation_data) return property.text;
  return {};
}

}  // namespace

void install_mqtt_converter() {
  install_converter(NativeFormat::mqtt, {mqtt_section_to_basic, mqtt_section_from_basic,
                                         mqtt_group_key, nullptr, mqtt_native_id});
}

void MqttEncoder::annotate_with(const std::string& client_id) {
  annotation_ = std::make_unique<Annotation>();
  annotation_->headers.set("x-opt-mqtt-client-id", FieldValue(client_id));
  amqp::BasicProperties basic;
  basic.headers = annotation_->headers;
  basic.delivery_mode = 1;
  annotation_->transient_props = amqp::encode_properties(basic);
  basic.delivery_mode = 2;
  annotation_->durable_props = amqp::encode_properties(basic);
}

void MqttEncoder::set_topic(std::string_view topic) {
  if (topic == topic_) return;
  topic_.assign(topic);
  is_exact_ = mqtt::survives_translation(topic);
  key_.assign(cut_text(topic, kMaxNameBytes));
  std::ranges::replace(key_, '/', '.');
}

void MqttEncoder::encode(const mqtt::Publish& publish, std::string_view publisher, Millis wall_ms) {
  // The flag for the delivery mode, and its value.
  constexpr std::string_view kTransient("\x10\x00\x01", 3), kDurable("\x10\x00\x02", 3);
  props_ = publish.qos == 0 ? kTransient : kDurable;
  native_.bytes = {};
  // Without a section, MQTT subscribers would get the annotation as a user property.
  if (annotation_)
    props_ = publish.qos == 0 ? annotation_->transient_props : annotation_->durable_props;
  else if (is_exact_ && publish.qos < 2 && !publish.retain && publisher.empty() &&
           publish.properties.encoded.empty())
    return;
  mqtt::encode_section({publish.qos, publish.retain, exact_topic(), publisher, publish.properties},
                       section_);
  native_.bytes = section_;
  if (const auto expiry_s = publish.properties.number(PropertyId::message_expiry)) {
    amqp::BasicProperties basic;
    basic.delivery_mode = publish.qos == 0 ? 1 : 2;
    basic.expiration =
        std::to_string(std::min(std::uint64_t{*expiry_s} * 1000, amqp::kExpirationMsMax));
    if (annotation_) basic.headers = annotation_->headers;
    basic.timestamp = static_cast<std::uint64_t>(wall_ms) / 1000;
    props_ = expiring_props_ = amqp::encode_properties(basic);
  }
}

mqtt_state::StoredMessage MqttEncoder::stored(std::string_view exchange,
                                              const mqtt::Publish& publish, Millis wall_ms) const {
  return {topic_,
          mqtt_state::make_record(exchange, key_, props_, publish.payload, native(),
                                  static_cast<std::uint64_t>(wall_ms)),
          publish.retain};
}

const mqtt::Section& MqttDecoder::decode(MessageView message) {
  section_ = {};
  section_.qos = message.persistent() ? 1 : 0;
  from_mqtt_ = false;
  if (message.has_native() && message.native().format == NativeFormat::mqtt)
    if (const auto section = mqtt::decode_section(message.native().bytes)) {
      section_ = *section;
      from_mqtt_ = true;
    }
  // A dead letter may have been given another routing key.
  if (!section_.topic.empty() &&
      routing::is_key_of_mqtt_topic(message.routing_key(), section_.topic))
    return section_;
  if (topic_.empty() || message.routing_key() != key_) {
    key_.assign(message.routing_key());
    mqtt::to_topic(key_, topic_);
  }
  section_.topic = topic_;
  return section_;
}

void MqttDecoder::append_properties(MessageView message, std::string_view exchange, Millis wall_ms,
                                    std::string& list) const {
  if (message.has_native() && message.native().format == NativeFormat::amqp10)
    return amqp10::append_mqtt_properties(message, exchange, list);
  if (!from_mqtt_) {
    // Three bytes hold no more than a delivery mode or a priority.
    if (message.props().size() <= 3 && !message.has_native()) return;
    const std::string converted = section_for(NativeFormat::mqtt, message);
    if (const auto section = mqtt::decode_section(converted))
      list.append(section->properties.encoded);
    return;
  }
  list.append(section_.properties.encoded);
  if (message.expiration_ms() == kNoExpiration) return;
  const Millis waited_s =
      std::max<Millis>(wall_ms - static_cast<Millis>(message.timestamp_ms()), 0) / 1000;
  const Millis left_s = static_cast<Millis>(message.expiration_ms() / 1000) - waited_s;
  mqtt::put_property(list, PropertyId::message_expiry,
                     static_cast<std::uint32_t>(std::max<Millis>(left_s, 0)));
}

}  // namespace warren::broker
