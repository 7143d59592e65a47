#include "node/wire/amqp10/message/plain_message.h"

#include <cstddef>

#include "base/bytes.h"

namespace warren::amqp10 {

namespace {

/// In a short list or binary that is a section, these bytes precede the contents: the
/// descriptor, the constructor and the size.
constexpr std::size_t kShortSectionFront = 5;

/// `list` begins with the count. Behind the priority only fields without a value are accepted.
bool read_plain_header(std::string_view list, PlainMessage& out) {
  constexpr char kNull = 0x40, kTrue = 0x41, kFalse = 0x42, kZero = 0x43, kUbyte = 0x50;
  enum Field : std::uint8_t { durable, priority, ttl };
  if (list.empty()) return false;
  std::size_t field = 0;
  for (std::size_t at = 1; at < list.size(); ++at, ++field) {
    const char code = list[at];
    if (field == durable && (code == kTrue || code == kFalse))
      out.durable = code == kTrue;
    else if (field == priority && code == kUbyte && at + 1 < list.size())
      out.priority = static_cast<std::uint8_t>(list[++at]);
    else if (code != kNull && (field <= ttl || (code != kFalse && code != kZero)))
      return false;
  }
  return field == static_cast<std::uint8_t>(list[0]);
}

}  // namespace

std::optional<PlainMessage> read_plain_message(std::string_view payload) {
  using namespace std::string_view_literals;
  constexpr std::size_t kLongSectionFront = 8;
  const auto short_size = [&payload]() -> std::size_t {
    return static_cast<std::uint8_t>(payload[kShortSectionFront - 1]);
  };
  PlainMessage plain;
  if (payload.size() >= kShortSectionFront && payload.starts_with("\x00\x53\x70\xc0"sv)) {
    plain.header = payload.substr(0, kShortSectionFront + short_size());
    if (!read_plain_header(plain.header.substr(kShortSectionFront), plain)) return std::nullopt;
    payload.remove_prefix(plain.header.size());
  }
  plain.data = payload;
  if (payload.size() >= kShortSectionFront && payload.starts_with("\x00\x53\x75\xa0"sv)) {
    plain.content = payload.substr(kShortSectionFront);
    if (plain.content.size() == short_size()) return plain;
  } else if (payload.size() > kLongSectionFront + UINT8_MAX &&
             payload.starts_with("\x00\x53\x75\xb0"sv)) {
    plain.content = payload.substr(kLongSectionFront);
    if (plain.content.size() == load_be<std::uint32_t>(&payload[4])) return plain;
  }
  return std::nullopt;
}

}  // namespace warren::amqp10
