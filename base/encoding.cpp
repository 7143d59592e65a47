#include "base/encoding.h"

#include <array>
#include <charconv>
#include <cstdint>

namespace warren {

namespace {

constexpr std::uint8_t kNoBase64Digit = 0xFF;

struct Base64Alphabet {
  constexpr explicit Base64Alphabet(std::string_view all) : digits(all) {
    values.fill(kNoBase64Digit);
    for (std::size_t i = 0; i < all.size(); ++i)
      values[static_cast<unsigned char>(all[i])] = static_cast<std::uint8_t>(i);
  }

  std::string_view digits;
  std::array<std::uint8_t, 256> values{};  ///< by character
};

constexpr Base64Alphabet kStandardAlphabet{
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"};
constexpr Base64Alphabet kUrlAlphabet{
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_"};

std::string encode_unpadded(std::string_view bytes, const Base64Alphabet& alphabet) {
  std::string out;
  out.reserve((bytes.size() + 2) / 3 * 4);
  std::uint32_t bits = 0;
  int held = 0;
  for (const char c : bytes) {
    bits = (bits << 8) | static_cast<unsigned char>(c);
    for (held += 8; held >= 6; held -= 6) out.push_back(alphabet.digits[(bits >> (held - 6)) & 63]);
  }
  if (held > 0) out.push_back(alphabet.digits[(bits << (6 - held)) & 63]);
  return out;
}

/// Ignores the bits at the end that make no whole byte.
std::optional<std::string> decode_unpadded(std::string_view text, const Base64Alphabet& alphabet) {
  std::string out;
  out.reserve(text.size() / 4 * 3 + 2);
  std::uint32_t bits = 0;
  int held = 0;
  for (const char c : text) {
    const std::uint8_t value = alphabet.values[static_cast<unsigned char>(c)];
    if (value == kNoBase64Digit) return std::nullopt;
    bits = (bits << 6) | value;
    held += 6;
    if (held < 8) continue;
    held -= 8;
    out.push_back(static_cast<char>((bits >> held) & 0xFF));
  }
  return out;
}

}  // namespace

std::string to_hex(std::string_view bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string out;
  out.reserve(bytes.size() * 2);
  for (const char c : bytes) {
    const auto byte = static_cast<unsigned char>(c);
    out.push_back(kDigits[byte >> 4]);
    out.push_back(kDigits[byte & 15]);
  }
  return out;
}

std::optional<std::string> from_hex(std::string_view text) {
  if (text.size() % 2 != 0) return std::nullopt;
  std::string out;
  for (; !text.empty(); text.remove_prefix(2)) {
    std::uint8_t byte = 0;
    const char* end = text.data() + 2;
    if (std::from_chars(text.data(), end, byte, 16).ptr != end) return std::nullopt;
    out.push_back(static_cast<char>(byte));
  }
  return out;
}

std::string to_base64(std::string_view bytes) {
  std::string out = encode_unpadded(bytes, kStandardAlphabet);
  while (out.size() % 4 != 0) out.push_back('=');
  return out;
}

std::optional<std::string> from_base64(std::string_view text) {
  if (text.size() % 4 != 0) return std::nullopt;
  for (int i = 0; i < 2 && text.ends_with('='); ++i) text.remove_suffix(1);
  return decode_unpadded(text, kStandardAlphabet);
}

std::string to_base64url(std::string_view bytes) { return encode_unpadded(bytes, kUrlAlphabet); }

std::optional<std::string> from_base64url(std::string_view text) {
  auto bytes = decode_unpadded(text, kUrlAlphabet);
  if (bytes && to_base64url(*bytes) != text) return std::nullopt;
  return bytes;
}

}  // namespace warren
