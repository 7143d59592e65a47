#include "node/wire/mqtt/fields.h"

#include "base/text.h"

namespace warren::mqtt {

bool valid_string(std::string_view text) {
  for (std::size_t at = 0; at < text.size(); ++at) {
    if (static_cast<std::int8_t>(text[at]) > 0) continue;
    const std::string_view rest = text.substr(at);
    return rest.find('\0') == std::string_view::npos && is_utf8(rest);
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
