#include "node/config/formats/text_file.h"

#include <algorithm>
#include <cstdint>

namespace warren::config {

namespace {

enum class Encoding { bytes, utf16_little, utf16_big };

/// Detects the encoding from the byte order mark. Without a mark, a zero byte in the first
/// character indicates UTF-16, since all our files start with ASCII.
Encoding encoding_of(std::string_view bytes) {
  if (bytes.starts_with("\xFF\xFE")) return Encoding::utf16_little;
  if (bytes.starts_with("\xFE\xFF")) return Encoding::utf16_big;
  if (bytes.size() < 2 || bytes.size() % 2 != 0) return Encoding::bytes;
  if (bytes[0] != '\0' && bytes[1] == '\0') return Encoding::utf16_little;
  if (bytes[0] == '\0' && bytes[1] != '\0') return Encoding::utf16_big;
  return Encoding::bytes;
}

void append_utf8(std::string& out, std::uint32_t code) {
  const auto tail = [&](int shift) {
    out.push_back(static_cast<char>(0x80 | ((code >> shift) & 0x3F)));
  };
  if (code < 0x80) {
    out.push_back(static_cast<char>(code));
  } else if (code < 0x800) {
    out.push_back(static_cast<char>(0xC0 | (code >> 6)));
    tail(0);
  } else if (code < 0x10000) {
    out.push_back(static_cast<char>(0xE0 | (code >> 12)));
    tail(6);
    tail(0);
  } else {
    out.push_back(static_cast<char>(0xF0 | (code >> 18)));
    tail(12);
    tail(6);
    tail(0);
  }
}

Result<std::string> from_utf16(std::string_view bytes, bool big) {
  const auto broken =
      make_error(Errc::invalid_argument, "the text is broken UTF-16; save the file as UTF-8");
  if (bytes.size() % 2 != 0) return broken;
  const auto unit = [&](std::size_t at) {
    const auto first = static_cast<unsigned char>(bytes[at]);
    const auto second = static_cast<unsigned char>(bytes[at + 1]);
    return static_cast<std::uint32_t>(big ? first << 8 | second : second << 8 | first);
  };
  std::string out;
  for (std::size_t at = 0; at < bytes.size(); at += 2) {
    std::uint32_t code = unit(at);
    if (at == 0 && code == 0xFEFF) continue;
    if (code >= 0xD800 && code < 0xE000) {  // a surrogate pair
      if (code >= 0xDC00 || at + 4 > bytes.size()) return broken;
      at += 2;
      const std::uint32_t low = unit(at);
      if (low < 0xDC00 || low >= 0xE000) return broken;
      code = 0x10000 + ((code - 0xD800) << 10) + (low - 0xDC00);
    }
    append_utf8(out, code);
  }
  return out;
}

}  // namespace

Result<std::string> plain_text(std::string_view bytes) {
  std::string text;
  if (const Encoding encoding = encoding_of(bytes); encoding != Encoding::bytes) {
    auto converted = from_utf16(bytes, encoding == Encoding::utf16_big);
    if (!converted) return converted;
    text = std::move(*converted);
  } else {
    text = bytes.substr(bytes.starts_with("\xEF\xBB\xBF") ? 3 : 0);
  }
  if (text.find('\0') != std::string::npos)
    return make_error(Errc::invalid_argument, "not a text file: it contains zero bytes");
  for (std::size_t at = text.find('\r'); at != std::string::npos; at = text.find('\r', at + 1))
    if (at + 1 == text.size() || text[at + 1] != '\n') text[at] = '\n';
  return text;
}

Result<std::string> read_text(const FileSystem& files, const std::string& path) {
  auto bytes = files.read(path);
  if (!bytes) return bytes;
  auto text = plain_text(*bytes);
  if (!text) return make_error(text.error().code, path + ": " + text.error().text);
  return text;
}

}  // namespace warren::config
