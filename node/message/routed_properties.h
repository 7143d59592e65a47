#pragma once
// The properties of a message as an exchange gets them.

#include <cstdint>
#include <string_view>
#include <variant>

namespace warren::broker {

struct NativeSection;

struct RoutedProperties {
  // NOLINTNEXTLINE(google-explicit-constructor): most messages have only the encoded properties.
  RoutedProperties(std::string_view bytes = {}, const NativeSection* section = nullptr)
      : encoded(bytes), native(section) {}

  std::string_view encoded;     ///< in the terms of AMQP 0-9-1, as on the wire
  const NativeSection* native;  ///< null for a message without one
};

enum class IdProperty : std::uint8_t { message_id, correlation_id };

/// An id as its publisher sent it: none, the bytes of a text, a binary or a UUID, or a number.
using NativeId = std::variant<std::monostate, std::string_view, std::uint64_t>;

}  // namespace warren::broker
