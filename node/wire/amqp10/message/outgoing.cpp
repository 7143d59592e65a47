#include "node/wire/amqp10/message/outgoing.h"

#include <algorithm>

#include "node/message/added_headers.h"
#include "node/message/conversion.h"
#include "node/wire/amqp10/message/from_basic.h"
#include "node/wire/amqp10/message/from_mqtt.h"
#include "node/wire/amqp10/message/plain_front.h"
#include "node/wire/amqp10/message/sections.h"
#include "node/wire/amqp10/message/stored_sections.h"

namespace warren::amqp10 {

namespace {

/// The fields come from the record, so a time to live that dead-lettering removed stays removed.
void append_header_section(const broker::MessageView& message, const amqp::PropertiesScan& basic,
                           const DeliveryFacts& facts, std::string& out) {
  Writer w(out);
  const auto fields = w.described(kHeaderSection).begin_list();
  w.boolean(basic.persistent());
  basic.has(amqp::kFlagPriority) ? w.ubyte(basic.priority) : w.null();
  const std::uint64_t ttl = message.expiration_ms();
  basic.has(amqp::kFlagExpiration) && ttl != broker::kNoExpiration
      ? w.uint(static_cast<std::uint32_t>(std::min<std::uint64_t>(ttl, UINT32_MAX)))
      : w.null();
  const std::uint32_t failed =
      broker::former_failures(message, basic.headers) + facts.delivery_count;
  w.boolean(facts.first_acquirer).uint(failed).end_fields(fields);
}

/// Whether an AMQP 0-9-1 client has published the encoded body of an AMQP 1.0 message again.
bool has_encoded_body(const amqp::PropertiesScan& basic, std::string_view body) {
  if (basic.type != kEncodedBodyType) return false;
  Sections sections;
  // A section behind the body could hold a user id that the broker has not checked.
  return read_sections(body, sections) && sections.in_order && sections.body_kind != 0 &&
         sections.body.data() == body.data();
}

}  // namespace

std::optional<StoredSections> sections_of_record(const broker::MessageView& message,
                                                 amqp::PropertiesScan& basic, std::string& buffer) {
  const auto has_format = [&message](broker::NativeFormat format) {
    return message.has_native() && message.native().format == format;
  };
  const bool own = has_format(broker::NativeFormat::amqp10);
  const bool of_mqtt = has_format(broker::NativeFormat::mqtt);
  std::string_view props = message.props();
  if (message.has_native() && !own && !of_mqtt) props = buffer = broker::basic_properties(message);
  if (!amqp::scan_properties(props, basic)) basic = {};
  if (own) return read_stored_sections(message.native().bytes);
  return of_mqtt ? sections_from_mqtt(message, basic, buffer) : std::nullopt;
}

void OutgoingMessage::build(const broker::MessageView& message, const DeliveryFacts& facts) {
  amqp::PropertiesScan basic;
  const auto stored = sections_of_record(message, basic, converted_);

  front_.clear();
  body_ = message.body();
  back_ = stored ? stored->footer : std::string_view();
  const std::string_view published = stored ? stored->message_annotations : "";
  if (!published.empty() || !append_plain_front(message, basic, facts, front_)) {
    append_header_section(message, basic, facts, front_);
    add_annotations(message, basic, published, facts);
  }
  if (stored) {
    front_.append(stored->properties).append(stored->application_properties);
    if (!stored->encoded_body) add_data(stored->data_fronts);
    return;
  }
  append_properties_section(basic, front_);
  append_application_properties_section(basic.headers, front_);
  if (!has_encoded_body(basic, body_)) add_data({});
}

/// A key may occur only once. The facts of the delivery come first, then the record's headers,
/// which the broker may have changed, and then what the publisher sent.
void OutgoingMessage::add_annotations(const broker::MessageView& message,
                                      const amqp::PropertiesScan& basic, std::string_view published,
                                      const DeliveryFacts& facts) {
  Writer w(front_);
  const auto map = w.described(kMessageAnnotationsSection).begin_map();
  keys_.clear();
  const auto key = [&](std::string_view name) -> Writer& {
    return w.symbol(keys_.emplace_back(name));
  };
  // Each source is compared with the earlier sources only, and those are kept sorted.
  std::size_t sorted = 0;
  const auto next_source = [&] {
    std::sort(keys_.begin(), keys_.end());
    sorted = keys_.size();
  };
  const auto is_new = [&](std::string_view name) {
    return !std::binary_search(keys_.data(), keys_.data() + sorted, name);
  };
  const auto copy_entries = [&](Reader entries) {
    next_source();
    while (!entries.at_end()) {
      const Value name = entries.next(), value = entries.next();
      const std::string_view text = name.as_text().value_or("");
      if (!is_new(text) || text == "x-cc") continue;
      if (!text.empty()) keys_.push_back(text);
      w.value(name).value(value);
    }
  };

  key("x-exchange").string(message.exchange());
  key("x-routing-key").string(message.routing_key());
  if (facts.stream_offset)
    key("x-stream-offset").long_(static_cast<std::int64_t>(*facts.stream_offset));
  if (facts.returns)
    key(facts.returns_are_acquisitions ? "x-acquired-count" : "x-delivery-count")
        .long_(static_cast<std::int64_t>(*facts.returns));
  if (basic.has(amqp::kFlagType)) key("x-basic-type").string(basic.type);
  if (std::string_view headers = basic.headers; !headers.empty()) {
    next_source();
    for (amqp::RawPair header; amqp::take_pair(headers, header);)
      if (const auto name = annotation_key(header);
          !name.empty() && name != broker::kFormerFailuresHeader && is_new(name))
        write_annotation_value(key(name), header);
  }
  // The header CC stands for x-cc, and dead-lettering may have removed it.
  if (!published.empty()) copy_entries(Reader(published).next().items());
  w.end_map(map);
}

/// The contents of the last data section stay in the record; those of the others are copied.
void OutgoingMessage::add_data(std::string_view fronts) {
  if (fronts.empty()) Writer(front_).described(kDataSection).binary_front(body_.size());
  while (const auto front = take_data_front(fronts)) {
    front_.append(front->bytes);
    if (fronts.empty()) break;
    const std::string_view content = body_.substr(0, front->content_size);
    front_.append(content);
    body_.remove_prefix(content.size());
  }
}

void OutgoingMessage::append_as_stream_entry(const broker::MessageView& message, std::string& out) {
  DeliveryFacts facts;
  facts.first_acquirer = false;
  build(message, facts);
  out.append(front_).append(body_).append(back_);
}

}  // namespace warren::amqp10
