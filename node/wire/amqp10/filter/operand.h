#pragma once
// The values that filters compare, and the fields of a message that they come from. Pure.

#include <cstdint>
#include <optional>
#include <string_view>

#include "node/wire/amqp10/message/sections.h"

namespace warren::amqp10 {

/// Filters know fewer types than messages: a timestamp is an integer, and a string, a symbol, a
/// binary and a uuid are all bytes.
struct Operand {
  enum class Kind : std::uint8_t { null, boolean, integer, real, bytes, other };

  static Operand of(const Value& value);
  static Operand truth(bool value) { return {Kind::boolean, value ? 1.0L : 0.0L, {}}; }
  static Operand integer(long double value) { return {Kind::integer, value, {}}; }

  bool is_null() const { return kind == Kind::null; }
  bool is_number() const { return kind == Kind::integer || kind == Kind::real; }
  bool is(bool value) const { return kind == Kind::boolean && (number != 0) == value; }
  /// Values of different kinds are unequal, except that all numbers are compared by their value.
  bool equals(const Operand& other) const;

  Kind kind{Kind::null};
  long double number{0};  ///< holds every long and ulong exactly
  std::string_view bytes;
};

/// The parts of a message that filters see.
struct FilteredMessage {
  std::uint8_t priority{4};
  Value properties, application_properties;

  Operand property(Property field) const;
};

/// Finds a field by its name, such as "reply-to". `separator` stands for the hyphen.
std::optional<Property> property_named(std::string_view name, char separator);

}  // namespace warren::amqp10
