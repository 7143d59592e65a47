#pragma once
// Reads the key of a message for a queue with message groups. Pure.

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "node/message/group_by.h"
#include "node/message/message.h"

namespace warren::broker {

inline constexpr std::size_t kGroupKeyBytesMax = 255;

/// Accepts `routing-key`, `group-id`, and `header:NAME` with a name of 1 to 255 bytes.
std::optional<GroupBy> parse_group_by(std::string_view text);
/// The inverse of parse_group_by().
std::string group_by_text(const GroupBy& by);

/// Returns the key, which is empty if the message has none. A number or a boolean gives its text,
/// and a key above kGroupKeyBytesMax is shortened to a prefix and a hash.
/// Owner: the result points into the record or into `scratch`, or is a constant.
std::string_view group_key(const MessageView& message, const GroupBy& by, std::string& scratch);

}  // namespace warren::broker
