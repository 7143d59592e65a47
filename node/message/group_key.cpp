#include "node/message/group_key.h"

#include <fmt/format.h>

#include <bit>
#include <cstdint>
#include <iterator>

#include "base/bytes.h"
#include "base/crc32c.h"
#include "base/text.h"
#include "node/message/conversion.h"
#include "node/message/properties.h"

namespace warren::broker {

namespace {

constexpr std::string_view kByRoutingKey = "routing-key", kByGroupId = "group-id",
                           kByHeader = "header:";

template <class Number>
std::string_view number_as_key(Number number, std::string& scratch) {
  scratch.clear();
  fmt::format_to(std::back_inserter(scratch), "{}", number);
  return scratch;
}

std::string_view header_as_key(const amqp::RawValue& value, std::string& scratch) {
  ByteReader in(value.payload);
  switch (value.tag) {
    case 't': return in.u8() != 0 ? "true" : "false";
    case 'b': return number_as_key(static_cast<std::int8_t>(in.u8()), scratch);
    case 'B': return number_as_key(in.u8(), scratch);
    case 's': return number_as_key(static_cast<std::int16_t>(in.u16()), scratch);
    case 'u': return number_as_key(in.u16(), scratch);
    case 'I': return number_as_key(static_cast<std::int32_t>(in.u32()), scratch);
    case 'i': return number_as_key(in.u32(), scratch);
    case 'l':
    case 'L': return number_as_key(static_cast<std::int64_t>(in.u64()), scratch);
    case 'T': return number_as_key(in.u64(), scratch);
    case 'f': return number_as_key(std::bit_cast<float>(in.u32()), scratch);
    case 'd': return number_as_key(std::bit_cast<double>(in.u64()), scratch);
    default: return value.payload;
  }
}

/// The stored properties take precedence over the native section, as they do in a delivery.
std::string_view unshortened_key(const MessageView& message, const GroupBy& by,
                                 std::string& scratch) {
  amqp::PropertiesScan scan;
  if (!amqp::scan_properties(message.props(), scan)) return {};
  if (by.part == GroupBy::Part::header) {
    for (amqp::RawPair pair; amqp::take_pair(scan.headers, pair);)
      if (pair.name == by.header) return header_as_key(pair.value, scratch);
  } else if (!scan.app_id.empty()) {
    return scan.app_id;  // An AMQP 1.0 consumer gets this property as the group-id.
  }
  return message.has_native() ? native_group_key(message.native(), by, scratch) : "";
}

}  // namespace

std::optional<GroupBy> parse_group_by(std::string_view text) {
  if (text == kByRoutingKey) return GroupBy{GroupBy::Part::routing_key};
  if (text == kByGroupId) return GroupBy{GroupBy::Part::group_id};
  if (!text.starts_with(kByHeader)) return std::nullopt;
  text.remove_prefix(kByHeader.size());
  // With "header: name", no message would have a key, and the mistake would go unnoticed.
  if (text.empty() || text.size() > kMaxNameBytes || text.front() == ' ' || text.back() == ' ')
    return std::nullopt;
  return GroupBy{GroupBy::Part::header, std::string(text)};
}

std::string group_by_text(const GroupBy& by) {
  if (by.part == GroupBy::Part::header) return std::string(kByHeader) + by.header;
  return std::string(by.part == GroupBy::Part::routing_key ? kByRoutingKey : kByGroupId);
}

std::string_view group_key(const MessageView& message, const GroupBy& by, std::string& scratch) {
  if (by.part == GroupBy::Part::routing_key) return message.routing_key();
  const std::string_view key = unshortened_key(message, by, scratch);
  if (key.size() <= kGroupKeyBytesMax) return key;
  // Two keys with one prefix and one hash share a group, which keeps the order of both.
  constexpr std::size_t kPrefixBytes = 200;
  scratch = fmt::format("{}...{:08x}", cut_text(key, kPrefixBytes), crc32c(0, key));
  return scratch;
}

}  // namespace warren::broker
