#pragma once
// Reads a message that has only a simple header and one data section, in one pass. Pure.

#include <cstdint>
#include <optional>
#include <string_view>

namespace warren::amqp10 {

/// The views point into the message.
struct PlainMessage {
  std::string_view header, data;  ///< the encoded sections; `header` may be empty
  std::string_view content;       ///< of the data section
  std::optional<bool> durable;
  std::optional<std::uint8_t> priority;
};

/// Accepts a header without a time to live, and a data section in its shortest encoding. Returns
/// nothing for any other message, valid or not; read_sections() then decides.
std::optional<PlainMessage> read_plain_message(std::string_view payload);

}  // namespace warren::amqp10
