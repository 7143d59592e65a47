#include "node/broker/delivery_headers.h"

#include "base/bytes.h"
#include "node/message/properties.h"
#include "node/broker/routing/delay.h"

#include <algorithm>
#include <initializer_list>

namespace warren::broker {

namespace {

constexpr std::string_view kCount = "x-delivery-count";
constexpr std::string_view kAcquired = "x-acquired-count";
constexpr std::string_view kOffset = "x-stream-offset";
constexpr std::string_view kBcc = "BCC";

/// Property bytes cut at the headers: what comes before, the encoded pairs, what comes behind.
struct Parts {
  std::uint16_t flags{0};
  std::string_view before, pairs, behind;
};

bool cut(std::string_view properties, Parts& parts) {
  ByteReader in(properties);
  parts.flags = in.u16();
  for (std::uint16_t word = parts.flags; in.ok() && (word & amqp::kFlagContinuation) != 0;)
    word = in.u16();
  if ((parts.flags & amqp::kFlagContentType) != 0) in.str8();
  if ((parts.flags & amqp::kFlagContentEncoding) != 0) in.str8();
  const std::size_t at = properties.size() - in.remaining();
  if ((parts.flags & amqp::kFlagHeaders) != 0) parts.pairs = in.str32();
  if (!in.ok()) return false;
  parts.before = properties.substr(2, at - 2);
  parts.behind = properties.substr(properties.size() - in.remaining());
  return true;
}

/// The same properties with other headers: without the pairs `drop` and with `added` at the end.
std::string rebuild(const Parts& parts, std::initializer_list<std::string_view> drop, std::string_view added) {
  std::string wire;
  wire.reserve(2 + parts.before.size() + 4 + parts.pairs.size() + added.size() +
               parts.behind.size());
  ByteWriter out(wire);
  out.u16(parts.flags | amqp::kFlagHeaders);
  out.bytes(parts.before);
  const std::size_t size_at = wire.size();
  out.u32(0);
  std::string_view pairs = parts.pairs;
  amqp::RawPair pair;
  while (amqp::take_pair(pairs, pair))
    if (std::find(drop.begin(), drop.end(), pair.name) == drop.end()) out.bytes(pair.bytes);
  out.bytes(added);
  store_be(wire.data() + size_at, static_cast<std::uint32_t>(wire.size() - size_at - 4));
  out.bytes(parts.behind);
  return wire;
}

std::string number_pair(std::string_view name, std::uint64_t value) {
  std::string pair;
  ByteWriter out(pair);
  out.str8(name);
  out.u8('l');
  out.u64(value);
  return pair;
}

}  // namespace

std::string with_delivery_count(std::string_view properties, std::uint32_t count) {
  Parts parts;
  if (!cut(properties, parts)) return std::string(properties);
  return rebuild(parts, {kCount}, number_pair(kCount, count));
}

std::string with_return_counts(std::string_view properties, ReturnCounts counts, metadata::CompatLevel level) {
  if (level < metadata::CompatLevel::v4_3) return with_delivery_count(properties, counts.returns);
  Parts parts;
  if (!cut(properties, parts)) return std::string(properties);
  std::string pairs = number_pair(kAcquired, counts.returns);
  if (counts.failed != 0) pairs += number_pair(kCount, counts.failed);
  return rebuild(parts, {kAcquired, kCount}, pairs);
}

std::string with_stream_offset(std::string_view properties, std::uint64_t offset) {
  Parts parts;
  if (!cut(properties, parts)) return std::string(properties);
  return rebuild(parts, {kOffset}, number_pair(kOffset, offset));
}

std::optional<std::string> without_bcc(std::string_view properties) {
  Parts parts;
  if (!cut(properties, parts)) return std::nullopt;
  std::string_view pairs = parts.pairs;
  amqp::RawPair pair;
  while (amqp::take_pair(pairs, pair))
    if (pair.name == kBcc) return rebuild(parts, {kBcc}, {});
  return std::nullopt;
}

std::string after_delay(std::string_view properties) {
  Parts parts;
  if (!cut(properties, parts)) return std::string(properties);
  const std::int64_t delay = routing::delay_of(parts.pairs);
  if (delay == 0) return without_bcc(properties).value_or(std::string(properties));
  std::string pair;
  ByteWriter out(pair);
  out.str8(routing::kDelayHeader);
  if (delay <= INT32_MAX) {
    out.u8('I');
    out.i32(static_cast<std::int32_t>(-delay));
  } else {
    out.u8('l');
    out.i64(-delay);
  }
  return rebuild(parts, {kBcc, routing::kDelayHeader}, pair);
}

}  // namespace warren::broker
