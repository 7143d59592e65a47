#include "node/wire/amqp10/filter/sql_tokens.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "base/encoding.h"
#include "base/plumbing/strings.h"
#include "base/text.h"

namespace warren::amqp10 {

namespace {

using TokenKind = SqlToken::Kind;

constexpr std::string_view kSqlKeywords[] = {
    "AND", "OR",     "NOT",   "LIKE",  "ESCAPE", "IN",    "IS",        "NULL", "TRUE", "FALSE",
    "UTC", "EXISTS", "LOWER", "UPPER", "LEFT",   "RIGHT", "SUBSTRING", "DATE", "NAN",  "INF"};
constexpr std::string_view kSqlOperators[] = {"<>", "!=", "<=", ">=", "=", "<", ">", "+",
                                              "-",  "*",  "/",  "%",  "(", ")", ","};

bool is_sql_digit(char c) { return c >= '0' && c <= '9'; }
bool is_sql_letter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }
bool is_sql_name_part(char c) { return is_sql_letter(c) || is_sql_digit(c) || c == '_'; }

/// Returns the position of the first character from `at` on that does not belong.
std::size_t end_of_run(std::string_view text, std::size_t at, bool (*belongs)(char)) {
  while (at < text.size() && belongs(text[at])) ++at;
  return at;
}

std::string_view take_front(std::string_view& text, std::size_t size) {
  const std::string_view front = text.substr(0, size);
  text.remove_prefix(front.size());
  return front;
}

/// Inside the delimiters, a delimiter is written twice.
std::optional<SqlToken> take_delimited(std::string_view& text, char close, TokenKind kind) {
  const char open = take_front(text, 1)[0];
  SqlToken token{kind, {}};
  while (!text.empty()) {
    const char c = take_front(text, 1)[0];
    if ((c == open || c == close) && text.starts_with(c))
      text.remove_prefix(1);
    else if (c == close)
      return token;
    else if (kind == TokenKind::delimited_name &&
             (c == open || static_cast<std::uint8_t>(c) < ' ' || c == '\x7f'))
      break;
    token.text.push_back(c);
  }
  return std::nullopt;
}

std::optional<SqlToken> take_binary(std::string_view& text) {
  const std::string_view digits = take_front(text, end_of_run(text, 2, is_sql_name_part)).substr(2);
  if (digits.empty() || digits.find_first_not_of("0123456789ABCDEF") != std::string_view::npos)
    return std::nullopt;
  auto bytes = from_hex(digits);
  if (!bytes) return std::nullopt;
  return SqlToken{TokenKind::binary, std::move(*bytes)};
}

/// A real number has digits on both sides of its point, and may have an exponent.
std::optional<SqlToken> take_number(std::string_view& text) {
  const std::size_t point = end_of_run(text, 0, is_sql_digit);
  const char* const end = text.data() + text.size();
  const bool is_real =
      point + 1 < text.size() && text[point] == '.' && is_sql_digit(text[point + 1]);
  double real = 0;
  std::uint64_t integer = 0;
  const auto read = is_real ? std::from_chars(text.data(), end, real)
                            : std::from_chars(text.data(), end, integer);
  if (read.ec != std::errc()) return std::nullopt;
  text.remove_prefix(static_cast<std::size_t>(read.ptr - text.data()));
  if (is_real) return SqlToken{TokenKind::real, {}, real};
  return SqlToken{TokenKind::integer, {}, static_cast<long double>(integer)};
}

/// Keywords are written in upper case. In another case they are reserved, and so not valid.
std::optional<SqlToken> take_name(std::string_view& text) {
  std::size_t size = end_of_run(text, 0, is_sql_name_part);
  if (size + 1 < text.size() && text[size] == '.' && is_sql_letter(text[size + 1]))
    size = end_of_run(text, size + 1, is_sql_name_part);
  const std::string name(take_front(text, size));
  const std::string upper = to_upper(name);
  if (std::ranges::count(kSqlKeywords, upper) == 0) return SqlToken{TokenKind::name, name};
  if (upper != name) return std::nullopt;
  return SqlToken{TokenKind::word, name};
}

std::optional<SqlToken> take_token(std::string_view& text) {
  const char first = text[0];
  if (first == '\'' || first == '"') return take_delimited(text, first, TokenKind::string);
  if (first == '[') return take_delimited(text, ']', TokenKind::delimited_name);
  if (text.starts_with("0x")) return take_binary(text);
  if (is_sql_digit(first)) return take_number(text);
  if (is_sql_letter(first)) return take_name(text);
  for (const std::string_view word : kSqlOperators)
    if (text.starts_with(word))
      return SqlToken{TokenKind::word, std::string(take_front(text, word.size()))};
  return std::nullopt;
}

}  // namespace

std::optional<std::vector<SqlToken>> sql_tokens(std::string_view text) {
  const auto begins_character = [](char c) { return (c & 0xc0) != 0x80; };
  if (text.size() > 4 * kSqlCharactersMax || !is_utf8(text) ||
      static_cast<std::size_t>(std::ranges::count_if(text, begins_character)) > kSqlCharactersMax)
    return std::nullopt;
  std::vector<SqlToken> tokens;
  for (;;) {
    take_front(text, text.find_first_not_of(" \t\f\n\r"));
    if (text.empty()) return tokens;
    auto token = take_token(text);
    if (!token || tokens.size() == kSqlTokensMax) return std::nullopt;
    tokens.push_back(std::move(*token));
  }
}

}  // namespace warren::amqp10
