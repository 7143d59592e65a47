#include "node/wire/amqp10/message/plain_front.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace warren::amqp10 {

namespace {

bool is_ascii_name(std::string_view name) {
  return std::ranges::all_of(name, [](char c) { return (c & 0x80) == 0; });
}

}  // namespace

bool append_plain_front(const broker::MessageView& message, const amqp::PropertiesScan& basic,
                        const DeliveryFacts& facts, std::string& out) {
  using namespace std::string_view_literals;
  // Each section begins with its descriptor and the constructor of a short list or map.
  constexpr auto kHeader = "\x00\x53\x70\xc0"sv, kAnnotations = "\x00\x53\x72\xc1"sv;
  // Each key is a symbol, and is followed by the constructor of a short string.
  constexpr auto kExchange = "\xa3\x0ax-exchange\xa1"sv, kKey = "\xa3\x0dx-routing-key\xa1"sv;
  constexpr std::uint8_t kNull = 0x40, kTrue = 0x41, kFalse = 0x42, kZero = 0x43, kUbyte = 0x50;
  constexpr std::size_t kFixedBytesMax = 32;

  const std::string_view exchange = message.exchange(), key = message.routing_key();
  // The count and the sizes of the two strings take one byte each.
  const std::size_t map_size = 3 + kExchange.size() + exchange.size() + kKey.size() + key.size();
  if (!basic.headers.empty() || basic.has(amqp::kFlagType) || basic.has(amqp::kFlagExpiration) ||
      facts.delivery_count != 0 || facts.returns || facts.stream_offset || map_size > UINT8_MAX ||
      !is_ascii_name(exchange) || !is_ascii_name(key))
    return false;

  char front[kFixedBytesMax + UINT8_MAX];
  char* at = front;
  const auto text = [&at](std::string_view bytes) { at += bytes.copy(at, bytes.size()); };
  const auto bytes = [&at](auto... each) { ((*at++ = static_cast<char>(each)), ...); };
  const bool has_priority = basic.has(amqp::kFlagPriority);
  text(kHeader);
  bytes(has_priority ? 7 : 6, 5, basic.persistent() ? kTrue : kFalse);  // size, count, durable
  has_priority ? bytes(kUbyte, basic.priority) : bytes(kNull);
  bytes(kNull, facts.first_acquirer ? kTrue : kFalse, kZero);  // ttl, first-acquirer, failures
  text(kAnnotations);
  bytes(map_size, 4);
  text(kExchange);
  bytes(exchange.size());
  text(exchange);
  text(kKey);
  bytes(key.size());
  text(key);
  out.append(front, static_cast<std::size_t>(at - front));
  return true;
}

}  // namespace warren::amqp10
