#include "node/wire/amqp10/message/from_basic.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdint>
#include <vector>

#include "base/encoding.h"
#include "base/text.h"
#include "base/uri.h"
#include "node/wire/amqp10/message/sections.h"

namespace warren::amqp10 {

namespace {

std::uint64_t field_bits(std::string_view payload) {
  std::uint64_t bits = 0;
  for (const char byte : payload) bits = bits << 8 | static_cast<std::uint8_t>(byte);
  return bits;
}

std::int64_t seconds_as_ms(std::uint64_t seconds) {
  return static_cast<std::int64_t>(std::min<std::uint64_t>(seconds, INT64_MAX / 1000) * 1000);
}

/// AMQP 0-9-1 allows any bytes in a string, but a reader of AMQP 1.0 may insist on UTF-8.
void write_text_or_binary(Writer& writer, std::string_view bytes) {
  if (is_utf8(bytes) && bytes.find('\0') == std::string_view::npos)
    writer.string(bytes);
  else
    writer.binary(bytes);
}

void write_message_id(Writer& writer, bool present, std::string_view id) {
  if (!present)
    writer.null();
  else if (const auto uuid = uuid_of_urn(id))
    writer.uuid(*uuid);
  else
    write_text_or_binary(writer, id);
}

amqp::RawValue find_field(std::string_view pairs, std::string_view name) {
  for (amqp::RawPair pair; amqp::take_pair(pairs, pair);)
    if (pair.name == name) return pair.value;
  return {};
}

/// Writes one entry of x-death. That header has one time only, which is the first.
void write_death(Writer& writer, std::string_view death) {
  const auto text = [death](std::string_view name) {
    const amqp::RawValue value = find_field(death, name);
    return value.tag == 'S' ? value.payload : std::string_view();
  };
  const auto number = [death](std::string_view name) {
    return field_bits(find_field(death, name).payload);
  };
  const auto map = writer.begin_map();
  if (const auto ttl = amqp::parse_expiration(text("original-expiration")))
    writer.symbol("ttl").uint(
        static_cast<std::uint32_t>(std::min<std::uint64_t>(*ttl, UINT32_MAX)));
  writer.symbol("queue").string(text("queue")).symbol("reason").symbol(text("reason"));
  writer.symbol("count").ulong(number("count"));
  const std::int64_t time = seconds_as_ms(number("time"));
  writer.symbol("first-time").timestamp(time).symbol("last-time").timestamp(time);
  writer.symbol("exchange").string(text("exchange"));
  std::vector<std::string_view> keys;
  amqp::RawValue list = find_field(death, "routing-keys");
  for (amqp::RawValue key; list.tag == 'A' && amqp::take_value(list.payload, key);)
    if (key.tag == 'S') keys.push_back(key.payload);
  writer.symbol("routing-keys").string_array(keys).end_map(map);
}

void write_any_field(Writer& writer, const amqp::RawValue& value, bool wide_booleans) {
  std::string_view payload = value.payload;
  const std::uint64_t bits = payload.size() <= 8 ? field_bits(payload) : 0;
  switch (value.tag) {
    case 't':
      wide_booleans ? write_wide_boolean(writer, bits != 0) : writer.boolean(bits != 0);
      break;
    case 'b': writer.byte(static_cast<std::int8_t>(bits)); break;
    case 'B': writer.ubyte(static_cast<std::uint8_t>(bits)); break;
    case 's': writer.short_(static_cast<std::int16_t>(bits)); break;
    case 'u': writer.ushort(static_cast<std::uint16_t>(bits)); break;
    case 'I': writer.int_(static_cast<std::int32_t>(bits)); break;
    case 'i': writer.uint(static_cast<std::uint32_t>(bits)); break;
    case 'l':
    case 'L': writer.long_(static_cast<std::int64_t>(bits)); break;
    case 'f': writer.float_(std::bit_cast<float>(static_cast<std::uint32_t>(bits))); break;
    case 'd': writer.double_(std::bit_cast<double>(bits)); break;
    case 'D':  // few clients can read the decimal types of AMQP 1.0
      writer.double_(static_cast<std::int32_t>(bits) /
                     std::pow(10.0, static_cast<double>(bits >> 32)));
      break;
    case 'T': writer.timestamp(seconds_as_ms(bits)); break;
    case 'S': write_text_or_binary(writer, payload); break;
    case 'x': writer.binary(payload); break;
    case 'A': {
      const auto list = writer.begin_list();
      for (amqp::RawValue item; amqp::take_value(payload, item);)
        write_any_field(writer, item, wide_booleans);
      writer.end_list(list);
      break;
    }
    case 'F': {
      const auto map = writer.begin_map();
      for (amqp::RawPair pair; amqp::take_pair(payload, pair);)
        write_any_field(writer.symbol(pair.name), pair.value, wide_booleans);
      writer.end_map(map);
      break;
    }
    default: writer.null();
  }
}

}  // namespace

void write_field(Writer& writer, const amqp::RawValue& value) {
  write_any_field(writer, value, false);
}

Writer& write_wide_boolean(Writer& writer, bool value) {
  return writer.encoded({value ? "\x56\x01" : "\x56\x00", 2});
}

void write_arguments(Writer& writer, const FieldTable& arguments) {
  const std::string encoded = arguments.encode();
  std::string_view pairs = encoded;
  const auto map = writer.begin_map();
  for (amqp::RawPair pair; amqp::take_pair(pairs, pair);)
    write_any_field(writer.string(pair.name), pair.value, true);
  writer.end_map(map);
}

std::string_view annotation_key(const amqp::RawPair& header) {
  if (header.value.tag == 'A' && header.name == "CC") return "x-cc";
  if (header.value.tag == 'A' && header.name == "x-death") return "x-opt-deaths";
  if (header.value.tag == 'l' && header.name == kReceivedTimeHeader) return kReceivedTimeAnnotation;
  return header.name.starts_with("x-") && is_utf8(header.name) ? header.name : std::string_view();
}

void write_annotation_value(Writer& writer, const amqp::RawPair& header) {
  if (header.name == kReceivedTimeHeader) {
    writer.timestamp(static_cast<std::int64_t>(field_bits(header.value.payload)));
  } else if (header.value.tag == 'A' && header.name == "x-death") {
    const auto array = writer.begin_map_array();
    std::string_view deaths = header.value.payload;
    for (amqp::RawValue death; amqp::take_value(deaths, death);)
      if (death.tag == 'F') write_death(writer, death.payload);
    writer.end_map_array(array);
  } else {
    write_field(writer, header.value);
  }
}

void append_properties_section(const amqp::PropertiesScan& basic, std::string& out) {
  using namespace amqp;  // the flags
  constexpr std::uint16_t kConverted = kFlagMessageId | kFlagUserId | kFlagReplyTo |
                                       kFlagCorrelationId | kFlagContentType |
                                       kFlagContentEncoding | kFlagTimestamp | kFlagAppId;
  if ((basic.flags & kConverted) == 0) return;
  const auto has_text = [&basic](PropertyFlag flag, std::string_view text) {
    return basic.has(flag) && is_utf8(text);
  };
  Writer w(out);
  const auto fields = w.described(kPropertiesSection).begin_list();
  write_message_id(w, basic.has(kFlagMessageId), basic.message_id);
  basic.has(kFlagUserId) ? w.binary(basic.user_id) : w.null();
  w.null().null();  // to, subject
  basic.reply_to.empty()
      ? w.null()
      : w.string(std::string(kQueuesPrefix) + encode_address_part(basic.reply_to));
  write_message_id(w, basic.has(kFlagCorrelationId), basic.correlation_id);
  has_text(kFlagContentType, basic.content_type) ? w.symbol(basic.content_type) : w.null();
  has_text(kFlagContentEncoding, basic.content_encoding) ? w.symbol(basic.content_encoding)
                                                         : w.null();
  w.null();  // absolute-expiry-time
  basic.has(kFlagTimestamp) ? w.timestamp(seconds_as_ms(basic.timestamp)) : w.null();
  has_text(kFlagAppId, basic.app_id) ? w.string(basic.app_id) : w.null();
  w.end_fields(fields);
}

void append_application_properties_section(std::string_view headers, std::string& out) {
  if (headers.empty()) return;
  const std::size_t before = out.size();
  Writer writer(out);
  const auto map = writer.described(kApplicationPropertiesSection).begin_map();
  const std::size_t empty = out.size();
  // The standard allows no lists or maps here.
  for (amqp::RawPair pair; amqp::take_pair(headers, pair);)
    if (pair.value.tag != 'A' && pair.value.tag != 'F' && annotation_key(pair).empty() &&
        is_utf8(pair.name))
      write_field(writer.string(pair.name), pair.value);
  if (out.size() == empty)
    out.resize(before);
  else
    writer.end_map(map);
}

std::optional<std::string> uuid_of_urn(std::string_view text) {
  constexpr std::size_t kUuidTextBytes = 36;
  if (text.size() != kUuidPrefix.size() + kUuidTextBytes || !text.starts_with(kUuidPrefix))
    return std::nullopt;
  std::string digits(text.substr(kUuidPrefix.size()));
  for (const std::size_t at : {23U, 18U, 13U, 8U})
    if (digits[at] == '-') digits.erase(at, 1);
  auto bytes = from_hex(digits);
  if (!bytes || bytes->size() != 16) return std::nullopt;
  return bytes;
}

std::string encode_address_part(std::string_view name) {
  return percent_encode(name, is_unreserved);
}

}  // namespace warren::amqp10
