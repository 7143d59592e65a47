#include "node/wire/mqtt/fields.h"

#include <array>

namespace warren::mqtt {

bool valid_string(std::string_view text) {
  for (std::size_t at = 0; at < text.size();) {
    const auto first = static_cast<std::uint8_t>(text[at++]);
    if (first == 0) return false;
    if (first < 0x80) continue;
    if (first < 0xC2 || first > 0xF4) return false;
    const std::size_t more = first < 0xE0 ? 1 : first < 0xF0 ? 2 : 3;
    if (more > text.size() - at) return false;
    std::uint32_t code = first & (0x3FU >> more);
    for (const char byte : text.substr(at, more)) {
      if ((byte & 0xC0) != 0x80) return false;
      code = code << 6 | (static_cast<std::uint8_t>(byte) & 0x3FU);
    }
    at += more;
    constexpr std::array<std::uint32_t, 4> kLeast{0, 0x80, 0x800, 0x10000};
    if (code < kLeast[more] || code > 0x10FFFF || (code >= 0xD800 && code <= 0xDFFF)) return false;
  }
  return true;
}

std::uint32_t FieldReader::varint() {
  std::uint32_t value = 0;
  for (int shift = 0; shift < 28; shift += 7) {
    const std::uint8_t byte = u8();
    value |= (byte & 127U) << shift;
    if (byte < 128) return value;
  }
  malformed("a variable byte integer has more than four bytes");
  return 0;
}

std::string_view FieldReader::string() {
  const std::string_view text = binary();
  if (valid_string(text)) return text;
  malformed("a string is not valid UTF-8, or contains U+0000");
  return {};
}

void put_number(std::string& out, std::uint32_t value, int bytes) {
  while (bytes-- > 0) out.push_back(static_cast<char>(value >> (8 * bytes)));
}

void put_string(std::string& out, std::string_view text) {
  put_number(out, static_cast<std::uint32_t>(text.size()), 2);
  out.append(text);
}

}  // namespace warren::mqtt
