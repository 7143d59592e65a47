#include "node/config/formats/term_scanner.h"

#include <fmt/core.h>

#include <algorithm>
#include <cctype>
#include <optional>
#include <vector>

#include "node/config/formats/spaces.h"
#include "node/config/formats/values.h"

namespace warren::config {

namespace {

constexpr std::size_t kBasedDigitsMax = 256;
constexpr std::uint32_t kCodePointMax = 0x10FFFF;
constexpr int kBaseMax = 36;

/// The value of a digit in any base; kBaseMax for other characters.
int digit_value(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  if (c >= 'a' && c <= 'z') return c - 'a' + 10;
  if (c >= 'A' && c <= 'Z') return c - 'A' + 10;
  return kBaseMax;
}

/// Takes between `least` and `most` digits from the front of `text`.
std::optional<std::uint32_t> take_code(std::string_view& text, int base, std::size_t least,
                                       std::size_t most) {
  std::uint32_t code = 0;
  std::size_t count = 0;
  for (; count < most && !text.empty() && digit_value(text.front()) < base; ++count) {
    code = code * static_cast<std::uint32_t>(base) +
           static_cast<std::uint32_t>(digit_value(text.front()));
    text.remove_prefix(1);
  }
  if (count < least || code > kCodePointMax) return std::nullopt;
  return code;
}

/// Takes one character in UTF-8 from the front of a text that is not empty.
std::uint32_t take_utf8(std::string_view& text) {
  std::uint32_t code = static_cast<unsigned char>(text.front());
  text.remove_prefix(1);
  if (code < 0xC0) return code;
  unsigned more = code < 0xE0 ? 1 : code < 0xF0 ? 2 : 3;
  for (code &= 0x3FU >> more; more > 0 && !text.empty(); --more, text.remove_prefix(1))
    code = code << 6U | (static_cast<unsigned char>(text.front()) & 0x3FU);
  return code;
}

/// Takes what follows a backslash.
std::optional<std::uint32_t> take_escape(std::string_view& text) {
  if (text.empty()) return std::nullopt;
  if (digit_value(text.front()) < 8) return take_code(text, 8, 1, 3);
  if (text.starts_with("x{")) {
    text.remove_prefix(2);
    const auto code = take_code(text, 16, 1, 8);
    if (!text.starts_with('}')) return std::nullopt;
    text.remove_prefix(1);
    return code;
  }
  constexpr std::string_view kNames = "bdefnrstv";
  constexpr std::string_view kCodes = "\b\x7f\x1b\f\n\r \t\v";
  const std::size_t named = kNames.find(text.front());
  const std::uint32_t code = take_utf8(text);
  if (named != std::string_view::npos) return static_cast<std::uint32_t>(kCodes[named]);
  if (code == 'x') return take_code(text, 16, 2, 2);
  if (code != '^') return code;
  if (text.empty()) return std::nullopt;
  const std::uint32_t control = take_utf8(text);
  return control == '?' ? 0x7FU : control & 0x1FU;
}

/// Converts digits of any length to base 10.
std::string in_base_ten(const std::string& digits, int base) {
  std::string reversed = "0";
  for (const char digit : digits) {
    int carry = digit_value(digit);
    for (char& place : reversed) {
      carry += (place - '0') * base;
      place = static_cast<char>('0' + carry % 10);
      carry /= 10;
    }
    for (; carry > 0; carry /= 10) reversed += static_cast<char>('0' + carry % 10);
  }
  return {reversed.rbegin(), reversed.rend()};
}

}  // namespace

void append_code_point(std::string& out, std::uint32_t code) {
  const unsigned more = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  out += static_cast<char>(more == 0 ? code : (0xFF80U >> more) | (code >> (6 * more)));
  for (unsigned left = more; left > 0; --left)
    out += static_cast<char>(0x80U | ((code >> (6 * (left - 1))) & 0x3FU));
}

Error TermScanner::wrong(std::string_view what) const {
  return make_error(Errc::invalid_argument, fmt::format("{}:{}: {}", file_, line_, what));
}

std::string_view TermScanner::advance(std::size_t count) {
  const std::string_view taken = rest_.substr(0, count);
  line_ += static_cast<int>(std::count(taken.begin(), taken.end(), '\n'));
  rest_.remove_prefix(taken.size());
  return taken;
}

void TermScanner::skip() {
  while (!at_end()) {
    if (peek() == '%')
      advance(rest_.find('\n'));
    else if (static_cast<unsigned char>(peek()) <= ' ')
      advance(1);
    else if (const std::size_t bytes = leading_space_bytes(rest_); bytes > 0)
      advance(bytes);
    else
      return;
  }
}

bool TermScanner::take(std::string_view token) {
  skip();
  if (!rest_.starts_with(token)) return false;
  advance(token.size());
  return true;
}

std::string TermScanner::word() {
  std::size_t size = 0;
  while (true) {
    const char c = peek(size);
    if (c == '\xC3')  // the letters of Latin-1
      size += 2;
    else if (digit_value(c) < kBaseMax || c == '_' || c == '@')
      ++size;
    else
      return std::string(advance(size));
  }
}

Result<std::string> TermScanner::unescaped(std::string_view raw, bool bytes) const {
  std::string out;
  while (!raw.empty()) {
    const char c = raw.front();
    raw.remove_prefix(1);
    if (c != '\\') {
      out += c;
      continue;
    }
    const auto code = take_escape(raw);
    if (!code) return wrong("a backslash is not followed by a valid escape sequence");
    if (bytes && *code < 256)
      out += static_cast<char>(*code);
    else
      append_code_point(out, *code);
  }
  return out;
}

Result<std::string> TermScanner::delimited(char end, bool escapes, bool bytes) {
  std::size_t at = 1;
  while (at < rest_.size() && rest_[at] != end) at += escapes && rest_[at] == '\\' ? 2U : 1U;
  if (at >= rest_.size()) return wrong(fmt::format("a {} is never closed", peek()));
  const std::string_view raw = advance(at + 1).substr(1, at - 1);
  if (!escapes) return std::string(raw);
  return unescaped(raw, bytes);
}

/// The lines between the quotes, without the indentation of the closing quotes.
Result<std::string> TermScanner::triple_quoted() {
  const std::string_view quotes = advance(rest_.find_first_not_of('"'));
  if (!trim(advance(rest_.find('\n'))).empty())
    return wrong("the text of a triple-quoted string must begin on the next line");
  std::vector<std::string_view> lines;
  std::size_t indent = 0;
  while (true) {
    if (at_end()) return wrong("a triple-quoted string is never closed");
    advance(1);
    indent = std::min(rest_.find_first_not_of(" \t"), rest_.size());
    if (rest_.substr(indent).starts_with(quotes)) break;
    lines.push_back(advance(rest_.find('\n')));
  }
  advance(indent + quotes.size());
  std::string out;
  for (std::size_t i = 0; i < lines.size(); ++i) {
    const std::size_t cut = std::min(indent, lines[i].size());
    if (!trim(lines[i].substr(0, cut)).empty())
      return wrong("a line of a triple-quoted string is indented less than its closing quotes");
    if (i > 0) out += '\n';
    out += lines[i].substr(cut);
  }
  return out;
}

Result<std::string> TermScanner::quoted(bool bytes) {
  if (peek() == '\'') return delimited('\'', true, false);
  std::string out;
  while (peek() == '"') {
    auto part = rest_.starts_with(R"(""")") ? triple_quoted() : delimited('"', true, bytes);
    if (!part) return part;
    out += *part;
    skip();
  }
  return out;
}

Result<Term> TermScanner::sigil() {
  Term term;
  term.line = line_;
  advance(1);
  const std::string type = word();
  constexpr std::string_view kOpening = "([{</|'\"`#";
  constexpr std::string_view kClosing = ")]}>/|'\"`#";
  const std::size_t delimiter = kOpening.find(peek());
  const bool escapes = type == "b" || type == "s";
  if (delimiter == std::string_view::npos ||
      !(escapes || type.empty() || type == "B" || type == "S"))
    return wrong("a sigil is ~, ~b, ~B, ~s or ~S followed by a delimited text");
  term.kind = type == "s" || type == "S" ? Term::Kind::string : Term::Kind::binary;
  const bool triple = rest_.starts_with(R"(""")");
  auto text =
      triple ? triple_quoted() : delimited(kClosing[delimiter], escapes || type.empty(), false);
  if (text && triple && escapes) text = unescaped(*text, false);
  if (!text) return text.error();
  term.text = std::move(*text);
  return term;
}

std::string TermScanner::digits(int base) {
  std::string out;
  while (digit_value(peek()) < base) {
    out += advance(1);
    if (peek() == '_' && digit_value(peek(1)) < base) advance(1);
  }
  return out;
}

Result<std::uint32_t> TermScanner::character() {
  advance(1);
  if (at_end()) return wrong("a character is missing behind $");
  std::string_view text = rest_;
  std::optional<std::uint32_t> code = take_utf8(text);
  if (*code == '\\') code = take_escape(text);
  if (!code) return wrong("a backslash is not followed by a valid escape sequence");
  advance(rest_.size() - text.size());
  return *code;
}

Result<Term> TermScanner::number() {
  Term term;
  term.line = line_;
  term.kind = Term::Kind::integer;
  if (peek() == '$') {
    const auto code = character();
    if (!code) return code.error();
    term.text = std::to_string(*code);
    return term;
  }
  term.text = digits(10);
  if (term.text.empty()) return wrong("a sign without a number");
  if (peek() == '#') {
    advance(1);
    const auto base = parse_integer(term.text);
    if (!base || *base < 2 || *base > kBaseMax) return wrong("the base of a number is 2 to 36");
    const std::string given = digits(static_cast<int>(*base));
    if (given.empty() || given.size() > kBasedDigitsMax || digit_value(peek()) < kBaseMax)
      return wrong(fmt::format("{}# must be followed by 1 to {} digits of that base", *base,
                               kBasedDigitsMax));
    term.text = in_base_ten(given, static_cast<int>(*base));
    return term;
  }
  if (peek() == '.' && digit_value(peek(1)) < 10) {
    term.kind = Term::Kind::decimal;
    term.text += advance(1);
    term.text += digits(10);
  }
  const std::size_t sign = peek(1) == '-' || peek(1) == '+' ? 1 : 0;
  if ((peek() == 'e' || peek() == 'E') && digit_value(peek(1 + sign)) < 10) {
    term.kind = Term::Kind::decimal;
    term.text += advance(1 + sign);
    term.text += digits(10);
  }
  return term;
}

}  // namespace warren::config
