#include "node/protocols/stream/access/legacy_entry.h"

#include "node/message/conversion.h"
#include "node/wire/amqp10/message/from_basic.h"

namespace warren::stream_protocol {

namespace {

// The first three are message annotations, and the other two are application properties.
constexpr std::string_view kLegacyMode = "x-basic-delivery-mode",
                           kLegacyPriority = "x-basic-priority",
                           kLegacyExpiration = "x-basic-expiration", kLegacyType = "x-basic-type",
                           kLegacyAppId = "x-basic-app-id";

void write_legacy_properties(amqp10::Writer& out, const amqp::PropertiesScan& basic) {
  const auto fields = out.described(amqp10::kPropertiesSection).begin_list();
  basic.has(amqp::kFlagMessageId) ? out.string(basic.message_id) : out.null();
  basic.has(amqp::kFlagUserId) ? out.binary(basic.user_id) : out.null();
  out.null().null();  // to, subject
  basic.has(amqp::kFlagReplyTo) ? out.string(basic.reply_to) : out.null();
  basic.has(amqp::kFlagCorrelationId) ? out.string(basic.correlation_id) : out.null();
  basic.has(amqp::kFlagContentType) ? out.symbol(basic.content_type) : out.null();
  basic.has(amqp::kFlagContentEncoding) ? out.symbol(basic.content_encoding) : out.null();
  if (basic.has(amqp::kFlagTimestamp))
    out.null().timestamp(static_cast<std::int64_t>(basic.timestamp * 1000));
  out.end_list(fields);
}

}  // namespace

bool is_legacy_entry(const amqp10::Sections& sections) {
  const amqp10::Value &annotations = sections.message_annotations,
                      &application = sections.application_properties;
  return sections.header.is_null() && sections.body_kind == amqp10::kDataSection &&
         !annotations.find("x-routing-key").is_null() &&
         !(annotations.find(kLegacyMode).is_null() && annotations.find(kLegacyPriority).is_null() &&
           annotations.find(kLegacyExpiration).is_null() &&
           application.find(kLegacyType).is_null() && application.find(kLegacyAppId).is_null());
}

std::string legacy_properties(const amqp10::Sections& sections, const broker::MessageView& record) {
  auto basic = amqp::decode_properties(broker::basic_properties(record));
  if (!basic) return std::string(record.props());
  const amqp10::Value& annotations = sections.message_annotations;
  if (const auto mode = annotations.find(kLegacyMode).as_integer())
    basic->delivery_mode = static_cast<std::uint8_t>(*mode);
  if (const auto priority = annotations.find(kLegacyPriority).as_integer())
    basic->priority = static_cast<std::uint8_t>(*priority);
  if (const auto expiration = annotations.find(kLegacyExpiration).as_text())
    basic->expiration = *expiration;
  if (const auto type = sections.application_properties.find(kLegacyType).as_text())
    basic->type = *type;
  if (const auto id = sections.application_properties.find(kLegacyAppId).as_text())
    basic->app_id = *id;
  if (basic->headers)
    for (const std::string_view name : {kLegacyType, kLegacyAppId}) basic->headers->erase(name);
  return amqp::encode_properties(*basic);
}

void append_legacy_entry(const broker::MessageView& record, std::string& out) {
  const std::string properties = broker::basic_properties(record);
  amqp::PropertiesScan basic;
  if (!amqp::scan_properties(properties, basic)) basic = {};
  amqp10::Writer writer(out);
  const auto annotations = writer.described(amqp10::kMessageAnnotationsSection).begin_map();
  writer.symbol("x-routing-key").string(record.routing_key());
  writer.symbol("x-exchange").string(record.exchange());
  if (basic.has(amqp::kFlagPriority)) writer.symbol(kLegacyPriority).ubyte(basic.priority);
  if (basic.has(amqp::kFlagDeliveryMode)) writer.symbol(kLegacyMode).ubyte(basic.delivery_mode);
  if (basic.has(amqp::kFlagExpiration)) writer.symbol(kLegacyExpiration).string(basic.expiration);
  writer.end_map(annotations);
  write_legacy_properties(writer, basic);
  const auto application = writer.described(amqp10::kApplicationPropertiesSection).begin_map();
  if (basic.has(amqp::kFlagType)) writer.string(kLegacyType).string(basic.type);
  if (basic.has(amqp::kFlagAppId)) writer.string(kLegacyAppId).string(basic.app_id);
  for (amqp::RawPair header; amqp::take_pair(basic.headers, header);)
    if (header.value.tag == 't')  // RabbitMQ 3.10 converts only this form back
      amqp10::write_wide_boolean(writer.string(header.name), header.value.payload.front() != 0);
    else if (header.value.tag != 'A' && header.value.tag != 'F' && header.value.tag != 'V')
      amqp10::write_field(writer.string(header.name), header.value);
  writer.end_map(application);
  writer.described(amqp10::kDataSection).binary(record.body());
}

}  // namespace warren::stream_protocol
