#include "base/text.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

namespace warren {

std::size_t utf8_length(std::string_view text) {
  if (text.empty()) return 0;
  const auto byte = [&](std::size_t i) { return static_cast<unsigned char>(text[i]); };
  const unsigned char lead = byte(0);
  if (lead < 0x80) return 1;
  std::size_t length = 0;
  if (lead >= 0xC2 && lead < 0xE0) length = 2;
  if (lead >= 0xE0 && lead < 0xF0) length = 3;
  if (lead >= 0xF0 && lead < 0xF5) length = 4;
  if (length == 0 || text.size() < length) return 0;
  for (std::size_t i = 1; i < length; ++i)
    if ((byte(i) & 0xC0) != 0x80) return 0;
  // Rejects overlong encodings, surrogates and code points above U+10FFFF.
  const unsigned char second = byte(1);
  const bool wrong = (lead == 0xE0 && second < 0xA0) || (lead == 0xED && second >= 0xA0) ||
                     (lead == 0xF0 && second < 0x90) || (lead == 0xF4 && second >= 0x90);
  return wrong ? 0 : length;
}

bool is_utf8(std::string_view bytes) {
  while (!bytes.empty()) {
    const bool is_ascii = static_cast<unsigned char>(bytes.front()) < 0x80;
    const std::size_t length = is_ascii ? 1 : utf8_length(bytes);
    if (length == 0) return false;
    bytes.remove_prefix(length);
  }
  return true;
}

namespace {

/// U+0080 to U+009F, in UTF-8 or as the single byte that an 8-bit terminal obeys.
bool is_c1_control(std::string_view sequence) {
  const auto last = static_cast<unsigned char>(sequence.back());
  return last >= 0x80 && last < 0xA0 && (sequence.size() == 1 || sequence[0] == '\xC2');
}

/// Requires: `sequence` is one character of two or three bytes.
unsigned code_point_of(std::string_view sequence) {
  unsigned code = static_cast<unsigned char>(sequence[0]) & (sequence.size() == 2 ? 0x1FU : 0x0FU);
  for (const char c : sequence.substr(1)) code = code << 6 | (static_cast<unsigned>(c) & 0x3FU);
  return code;
}

/// The characters with Unicode's property Bidi_Control, which reorder the adjacent text.
bool is_direction_control(std::string_view sequence) {
  if (sequence.size() != 2 && sequence.size() != 3) return false;
  const unsigned code = code_point_of(sequence);
  return code == 0x061C || code == 0x200E || code == 0x200F || (code >= 0x202A && code <= 0x202E) ||
         (code >= 0x2066 && code <= 0x2069);
}

bool is_control(std::string_view sequence) {
  const auto byte = static_cast<unsigned char>(sequence[0]);
  return byte < 0x20 || byte == 0x7F || is_c1_control(sequence) || is_direction_control(sequence);
}

}  // namespace

std::string_view cut_text(std::string_view text, std::size_t bytes) {
  if (text.size() <= bytes) return text;
  while (bytes > 0 && (text[bytes] & 0xC0) == 0x80) --bytes;
  return text.substr(0, bytes);
}

std::string printable(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  while (!text.empty()) {
    const std::size_t length = std::max<std::size_t>(utf8_length(text), 1);
    const std::string_view sequence = text.substr(0, length);
    if (utf8_length(text) == 0 || is_control(sequence))
      for (const char c : sequence)
        fmt::format_to(std::back_inserter(out), "\\x{:02x}", static_cast<unsigned char>(c));
    else
      out += sequence;
    text.remove_prefix(length);
  }
  return out;
}

std::string one_line(std::string_view text) {
  std::string out;
  out.reserve(text.size());
  while (!text.empty()) {
    const std::string_view sequence = text.substr(0, std::max<std::size_t>(utf8_length(text), 1));
    if (is_control(sequence))
      out += printable(sequence);
    else
      out += sequence;
    text.remove_prefix(sequence.size());
  }
  return out;
}

void append_json_string(std::string& out, std::string_view text) {
  out.push_back('"');
  std::size_t plain = 0;  // start of the text that is not written yet
  const auto flush = [&](std::size_t until) { out.append(text.substr(plain, until - plain)); };
  for (std::size_t i = 0; i < text.size();) {
    const auto byte = static_cast<unsigned char>(text[i]);
    if (byte >= 0x20 && byte < 0x7F && byte != '"' && byte != '\\') {
      ++i;
      continue;
    }
    const std::size_t length = utf8_length(text.substr(i));
    if (length > 1) {
      if (is_control(text.substr(i, length))) {
        flush(i);
        fmt::format_to(std::back_inserter(out), "\\u{:04x}", code_point_of(text.substr(i, length)));
        plain = i + length;
      }
      i += length;
      continue;
    }
    flush(i);
    if (length == 0)
      out += "\xEF\xBF\xBD";
    else if (byte == '"' || byte == '\\')
      out += {'\\', text[i]};
    else if (byte == '\n')
      out += "\\n";
    else if (byte == '\r')
      out += "\\r";
    else if (byte == '\t')
      out += "\\t";
    else
      fmt::format_to(std::back_inserter(out), "\\u{:04x}", byte);
    plain = ++i;
  }
  flush(text.size());
  out.push_back('"');
}

namespace {

std::string as_shell_word(std::string_view text) {
  constexpr std::string_view kPlain =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./:=@";
  // zsh expands a word that begins with '='.
  if (!text.empty() && text.front() != '=' &&
      text.find_first_not_of(kPlain) == std::string_view::npos)
    return std::string(text);
  if (printable(text) != text) {
    // The shell's $'...' reads the escapes that printable() writes. An apostrophe is a number too,
    // so that a shell without $'...' still finds the end of the word.
    std::string escaped;
    for (const char c : text) {
      if (c == '\'' || c == '\\')
        escaped += c == '\'' ? "\\x27" : "\\\\";
      else
        escaped += c;
    }
    return "$'" + printable(escaped) + "'";
  }
  std::string word = "'";
  for (const char c : text) word += c == '\'' ? std::string("'\\''") : std::string(1, c);
  return word + "'";
}

}  // namespace

std::string printed_command(std::string_view start, const std::vector<std::string>& options,
                            const std::vector<std::string>& operands,
                            const std::vector<std::string>& later_options) {
  std::string command(start);
  const auto append = [&command](const std::vector<std::string>& words) {
    for (const std::string& word : words) command += " " + as_shell_word(word);
  };
  append(options);
  if (std::ranges::any_of(operands, [](const auto& word) { return word.starts_with('-'); })) {
    append(later_options);
    command += " --";
    append(operands);
  } else {
    append(operands);
    append(later_options);
  }
  return command;
}

}  // namespace warren
