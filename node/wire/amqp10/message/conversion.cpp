#include "node/wire/amqp10/message/conversion.h"

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "base/encoding.h"
#include "base/uri.h"
#include "node/message/conversion.h"
#include "node/wire/amqp10/message/sections.h"
#include "node/wire/amqp10/message/stored_sections.h"

namespace warren::amqp10 {

namespace {

std::string uuid_urn(std::string_view bytes) {
  std::string text = to_hex(bytes);
  for (const std::size_t at : {20U, 16U, 12U, 8U}) text.insert(at, 1, '-');
  return std::string(kUuidPrefix) + text;
}

std::optional<std::string> short_text(const Value& value) {
  const auto text = value.as_text();
  if (!text || text->size() > broker::kMaxNameBytes) return std::nullopt;
  return std::string(*text);
}

/// Appends without a search for the name, which would take quadratic time.
void add_converted(FieldTable& table, std::optional<std::string> name, const Value& value) {
  if (!name) return;
  if (auto field = to_field(value))
    table.entries().emplace_back(std::move(*name), std::move(*field));
}

void add_map_entries(FieldTable& table, const Value& map) {
  for (Reader entries = map.items(); !entries.at_end();) {
    const Value key = entries.next();
    add_converted(table, short_text(key), entries.next());
  }
}

/// An id that is no short string goes into the header of the given name.
std::optional<std::string> convert_id(const Value& id, const char* header, FieldTable& headers) {
  if (id.is_null()) return std::nullopt;
  if (id.type() == Type::uuid) return uuid_urn(id.payload());
  if (const auto number = id.as_unsigned()) return std::to_string(*number);
  auto text = short_text(id);
  if (!text) add_converted(headers, header, id);
  return text;
}

/// An AMQP 0-9-1 client replies through the default exchange, so it needs the name of the queue.
std::optional<std::string> convert_reply_to(const Value& address) {
  const auto text = address.as_text();
  if (!text || !text->starts_with(kQueuesPrefix)) return short_text(address);
  auto queue = percent_decode(text->substr(kQueuesPrefix.size()));
  if (!queue || queue->size() > broker::kMaxNameBytes) return short_text(address);
  return queue;
}

/// Stored bytes may come from a backup or a peer, so they are checked again.
Value checked_section(std::string_view bytes) {
  const Value section = Reader(bytes).next();
  return section.well_formed() ? section : Value();
}

using IsCompared = broker::NativeIdentity::IsCompared;

void append_sorted_entries(std::string_view map, const IsCompared& is_compared, std::string& out) {
  std::vector<std::pair<std::string_view, std::string_view>> entries;
  for (Reader items = checked_section(map).items(); !items.at_end();) {
    const Value key = items.next(), value = items.next();
    if (is_compared(key.as_text().value_or("")))
      entries.emplace_back(key.encoded(), value.encoded());
  }
  std::ranges::sort(entries);
  out += std::to_string(entries.size());
  for (const auto& [key, value] : entries) out.append(1, ':').append(key).append(value);
  out += ';';
}

std::string compared_properties(std::string_view section, const IsCompared& is_compared) {
  std::string without_address;
  bool has_varying_address = false;
  Reader fields = checked_section(section).items();
  for (int n = 0; !fields.at_end(); ++n) {
    const Value field = fields.next();
    if (n == static_cast<int>(Property::reply_to) && !is_compared(field.as_text().value_or("")))
      has_varying_address = true;
    else
      without_address += field.encoded();
  }
  return has_varying_address ? without_address : std::string(section);
}

broker::NativeIdentity stored_identity(std::string_view native, const IsCompared& is_compared) {
  const auto stored = read_stored_sections(native);
  const Value id = stored ? checked_section(stored->properties).items().next() : Value();
  if (!stored || id.is_null()) return {};
  std::string out = compared_properties(stored->properties, is_compared);
  out += stored->encoded_body ? 'e' : 'd';
  for (const std::string_view map :
       {stored->message_annotations, stored->application_properties, stored->footer})
    append_sorted_entries(map, is_compared, out);
  out.append(stored->data_fronts);
  return {id.encoded(), std::move(out)};
}

broker::NativeId stored_native_id(std::string_view native, broker::IdProperty property) {
  const auto stored = read_stored_sections(native);
  if (!stored) return {};
  Reader fields = checked_section(stored->properties).items();
  // The message-id is followed by user-id, to, subject and reply-to.
  if (property == broker::IdProperty::correlation_id) fields.skip(5);
  const Value id = fields.next();
  if (const auto number = id.as_unsigned()) return *number;
  if (id.type() == Type::uuid || id.as_binary() || id.as_text()) return id.payload();
  return {};
}

bool is_annotation_of_broker(std::string_view name) {
  return name == "x-exchange" || name == "x-routing-key" || name == "x-cc" || name == "x-death" ||
         name == "x-opt-deaths" || name == "x-delivery-count" || name.starts_with("x-basic-");
}

/// AMQP 0-9-1 sends all properties in one frame, and a client closes its connection if that frame
/// is too large. The headers that do not fit are left out, and a header tells their number.
void fit_into_one_frame(FieldTable& headers) {
  std::size_t room = 120 << 10;  // of the usual frame_max of 128 KiB
  std::int32_t omitted = 0;
  FieldTable kept, one;
  for (auto& header : headers.entries()) {
    one.entries().clear();
    one.entries().push_back(std::move(header));
    if (const std::size_t size = one.encode().size(); size <= room) {
      room -= size;
      kept.entries().push_back(std::move(one.entries().front()));
    } else {
      ++omitted;
    }
  }
  if (omitted != 0) kept.set("x-omitted-headers", FieldValue(omitted));
  headers = std::move(kept);
}

std::string stored_sections_from_basic(const amqp::BasicProperties& basic) {
  const std::string encoded = amqp::encode_properties(basic);
  amqp::PropertiesScan scan;
  amqp::scan_properties(encoded, scan);
  std::string properties, application_properties, native;
  append_properties_section(scan, properties);
  append_application_properties_section(scan.headers, application_properties);
  append_stored_sections({false, {}, properties, application_properties, {}, {}}, native);
  return native;
}

/// Timestamps and UUIDs have the form that to_field() gives them.
std::string_view value_as_group_key(const Value& value, std::string& scratch) {
  if (const auto text = value.as_text()) return *text;
  if (const auto truth = value.as_bool()) return *truth ? "true" : "false";
  if (const auto count = value.as_unsigned())
    scratch = fmt::format_int(*count).c_str();
  else if (const auto number = value.as_integer())
    scratch = fmt::format_int(*number).c_str();
  else if (const auto ms = value.as_timestamp())
    scratch = fmt::format_int(*ms / 1000).c_str();
  else if (const auto real = value.as_double())
    scratch = value.type() == Type::float_ ? fmt::to_string(static_cast<float>(*real))
                                           : fmt::to_string(*real);
  else if (value.type() == Type::uuid)
    scratch = uuid_urn(value.payload());
  else
    return value.payload();
  return scratch;
}

std::string_view stored_group_key(std::string_view native, const broker::GroupBy& by,
                                  std::string& scratch) {
  const auto stored = read_stored_sections(native);
  if (!stored) return {};
  if (by.part == broker::GroupBy::Part::group_id) {
    Reader fields = Reader(stored->properties).next().items();
    fields.skip(static_cast<int>(Property::group_id));
    return value_as_group_key(fields.next(), scratch);
  }
  Value value;
  if (by.header.starts_with("x-") && !is_annotation_of_broker(by.header))
    value = Reader(stored->message_annotations).next().find(by.header);
  if (value.is_null()) value = Reader(stored->application_properties).next().find(by.header);
  return value_as_group_key(value, scratch);
}

}  // namespace

std::optional<FieldValue> to_field(const Value& value) {
  const std::int64_t number = value.as_integer().value_or(0);
  switch (value.type()) {
    case Type::null: return FieldValue();
    case Type::boolean: return FieldValue(value.as_bool() == true);
    case Type::ubyte: return FieldValue(static_cast<std::uint8_t>(number));
    case Type::ushort: return FieldValue(static_cast<std::uint16_t>(number));
    case Type::uint: return FieldValue(static_cast<std::uint32_t>(number));
    case Type::ulong: return FieldValue(static_cast<std::int64_t>(value.as_unsigned().value_or(0)));
    case Type::byte: return FieldValue(static_cast<std::int8_t>(number));
    case Type::short_: return FieldValue(static_cast<std::int16_t>(number));
    case Type::int_: return FieldValue(static_cast<std::int32_t>(number));
    case Type::long_: return FieldValue(number);
    case Type::float_: return FieldValue(static_cast<float>(value.as_double().value_or(0)));
    case Type::double_: return FieldValue(value.as_double().value_or(0));
    case Type::timestamp: {
      const std::int64_t ms = value.as_timestamp().value_or(0);
      if (ms < 0) return std::nullopt;
      return FieldValue(FieldTimestamp{static_cast<std::uint64_t>(ms / 1000)});
    }
    case Type::uuid: return FieldValue(uuid_urn(value.payload()));
    case Type::binary: return FieldValue(FieldBytes{std::string(value.payload())});
    case Type::string:
    case Type::symbol: return FieldValue(std::string(value.payload()));
    case Type::list:
    case Type::array: {
      FieldArray array;
      for (Reader elements = value.items(); !elements.at_end();)
        if (auto field = to_field(elements.next())) array.push_back(std::move(*field));
      return FieldValue(std::move(array));
    }
    case Type::map: {
      FieldTable table;
      add_map_entries(table, value);
      return FieldValue(std::move(table));
    }
    default: return std::nullopt;
  }
}

FieldTable annotations_to_headers(const Value& annotations) {
  FieldTable headers;
  for (Reader entries = annotations.items(); !entries.at_end();) {
    auto name = short_text(entries.next());
    const Value value = entries.next();
    if (!name || !name->starts_with("x-") || is_annotation_of_broker(*name)) continue;
    if (const auto ms = value.as_timestamp(); ms && *name == kReceivedTimeAnnotation)
      headers.entries().emplace_back(kReceivedTimeHeader, FieldValue(*ms));
    else
      add_converted(headers, std::move(name), value);
  }
  return headers;
}

amqp::BasicProperties stored_sections_to_basic(std::string_view native) {
  amqp::BasicProperties basic;
  const auto stored = read_stored_sections(native);
  if (!stored) return basic;
  const Value annotations = checked_section(stored->message_annotations);
  FieldTable headers = annotations_to_headers(annotations);
  add_map_entries(headers, checked_section(stored->application_properties));
  basic.type = stored->encoded_body ? std::string(kEncodedBodyType)
                                    : short_text(annotations.find("x-basic-type"));

  Reader fields = checked_section(stored->properties).items();
  basic.message_id = convert_id(fields.next(), "x-message-id", headers);
  fields.skip(3);  // user-id, which the record's properties hold; to; subject
  basic.reply_to = convert_reply_to(fields.next());
  basic.correlation_id = convert_id(fields.next(), "x-correlation-id", headers);
  basic.content_type = short_text(fields.next());
  basic.content_encoding = short_text(fields.next());
  fields.skip(2);  // absolute-expiry-time; creation-time, which the record's properties hold
  basic.app_id = short_text(fields.next());
  // No value grows more than ninefold, so the headers of a small section always fit.
  if (native.size() > (8 << 10)) fit_into_one_frame(headers);
  if (!headers.empty()) basic.headers = std::move(headers);
  return basic;
}

void install_message_converter() {
  broker::install_converter(broker::NativeFormat::amqp10,
                            {stored_sections_to_basic, stored_sections_from_basic, stored_group_key,
                             stored_identity, stored_native_id});
}

}  // namespace warren::amqp10
