#include "node/broker/routing/delay.h"

#include <bit>
#include <charconv>
#include <limits>

#include "node/broker/routing/header_fields.h"
#include "node/message/properties.h"

namespace warren::broker::routing {

namespace {

constexpr std::uint64_t kMost = std::numeric_limits<std::uint32_t>::max();

std::uint64_t whole_number(const HeaderField& field) {
  switch (field.value_class) {
    case HeaderField::Class::integer: return field.number;
    case HeaderField::Class::fraction: {
      const auto value = std::bit_cast<double>(field.number);
      return value >= 1 && value <= static_cast<double>(kMost) ? static_cast<std::uint64_t>(value)
                                                               : 0;
    }
    case HeaderField::Class::text: {
      std::uint64_t value = 0;
      const char* const end = field.data.data() + field.data.size();
      const auto [at, error] = std::from_chars(field.data.data(), end, value);
      return error == std::errc() && at == end ? value : 0;
    }
    default: return 0;
  }
}

}  // namespace

std::uint32_t delay_of(std::string_view headers) { return milliseconds_of(headers, kDelayHeader); }

std::string_view key_of(std::string_view headers, std::string_view name) {
  amqp::RawPair pair;
  while (amqp::take_pair(headers, pair))
    if (pair.name == name) return pair.value.tag == 'V' ? std::string_view() : pair.bytes;
  return {};
}

std::uint32_t milliseconds_of(std::string_view headers, std::string_view name) {
  amqp::RawPair pair;
  while (amqp::take_pair(headers, pair)) {
    if (pair.name != name) continue;
    const std::uint64_t delay = whole_number(read_field(pair));
    return delay <= kMost ? static_cast<std::uint32_t>(delay) : 0;
  }
  return 0;
}

}  // namespace warren::broker::routing
