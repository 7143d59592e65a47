#include "node/wire/amqp10/filter/operand.h"

#include <algorithm>
#include <iterator>
#include <limits>

namespace warren::amqp10 {

static_assert(std::numeric_limits<long double>::digits >= 64);

Operand Operand::of(const Value& value) {
  if (value.is_null()) return {};
  if (const auto flag = value.as_bool()) return truth(*flag);
  if (const auto number = value.as_unsigned()) return integer(static_cast<long double>(*number));
  if (const auto number = value.as_integer()) return integer(static_cast<long double>(*number));
  if (const auto ms = value.as_timestamp()) return integer(static_cast<long double>(*ms));
  if (const auto number = value.as_double()) return {Kind::real, *number, {}};
  const bool is_bytes = value.as_text() || value.as_binary() || value.type() == Type::uuid;
  return {is_bytes ? Kind::bytes : Kind::other, 0, is_bytes ? value.payload() : value.encoded()};
}

bool Operand::equals(const Operand& other) const {
  if (is_number() && other.is_number()) return number == other.number;
  return kind == other.kind && number == other.number && bytes == other.bytes;
}

Operand FilteredMessage::property(Property field) const {
  Reader fields = properties.items();
  fields.skip(static_cast<int>(field));
  return Operand::of(fields.next());
}

std::optional<Property> property_named(std::string_view name, char separator) {
  constexpr std::string_view kNames[] = {
      "message-id",       "user-id",          "to",
      "subject",          "reply-to",         "correlation-id",
      "content-type",     "content-encoding", "absolute-expiry-time",
      "creation-time",    "group-id",         "group-sequence",
      "reply-to-group-id"};
  const auto same = [separator](char known, char given) {
    return (known == '-' ? separator : known) == given;
  };
  for (std::size_t i = 0; i < std::size(kNames); ++i)
    if (std::ranges::equal(kNames[i], name, same)) return static_cast<Property>(i);
  return std::nullopt;
}

}  // namespace warren::amqp10
