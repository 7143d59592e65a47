#pragma once
// The header with which a queue that has a deduplication window marks the messages that leave it,
// and the headers that such a window does not compare. Pure.

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/field_table.h"
#include "node/message/message.h"

namespace warren::broker {

inline constexpr std::string_view kDeliveryMarkHeader = "x-delivery-mark";

/// The value is a text, because some clients round large numbers.
void set_delivery_mark(FieldTable& headers, std::uint64_t number);
/// These two take the parts of a record. They do not parse a native section.
bool has_delivery_mark(std::string_view props, const std::optional<NativeSection>& native);
bool may_have_message_id(std::string_view props, const std::optional<NativeSection>& native);

/// Whether a well-known library or tracer gives this header a new value in each attempt to publish.
bool is_library_stamp(std::string_view name);
/// Whether this header of a STOMP client describes its frame instead of its message.
inline bool is_stomp_stamp(std::string_view name) {
  return name == "receipt" || name == "transaction";
}

}  // namespace warren::broker
