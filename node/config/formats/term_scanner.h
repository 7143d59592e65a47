#pragma once
// The tokens of Erlang's term syntax: white space, comments, strings, sigils and numbers. Pure.
// Source: Erlang Reference Manual, "Data Types".

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "node/config/formats/erlang_terms.h"

namespace warren::config {

/// Appends one code point in UTF-8.
void append_code_point(std::string& out, std::uint32_t code);

/// A position in a text. Errors: invalid_argument with file and line. Owner: parse_term's stack.
class TermScanner {
 public:
  TermScanner(std::string_view text, const std::string& file) : rest_(text), file_(file) {}

  Error wrong(std::string_view what) const;
  int line() const { return line_; }
  bool at_end() const { return rest_.empty(); }
  char peek(std::size_t ahead = 0) const { return ahead < rest_.size() ? rest_[ahead] : '\0'; }
  /// Skips white space and comments.
  void skip();
  /// Skips white space and comments, then takes `token` if it is next.
  bool take(std::string_view token);
  /// Takes the characters of an unquoted atom; empty if there are none.
  std::string word();

  /// Takes a quoted atom, or strings that follow each other. With `bytes`, an escape below 256 is
  /// one byte and not a code point.
  Result<std::string> quoted(bool bytes);
  /// Takes `~"text"` and its variants.
  Result<Term> sigil();
  /// Takes a number without a sign: `12`, `1_000`, `16#7f`, `$a`, `1.5e+3`.
  Result<Term> number();

 private:
  std::string_view advance(std::size_t count);
  Result<std::string> delimited(char end, bool escapes, bool bytes);
  Result<std::string> triple_quoted();
  Result<std::string> unescaped(std::string_view raw, bool bytes) const;
  std::string digits(int base);
  Result<std::uint32_t> character();

  std::string_view rest_;
  const std::string& file_;
  int line_{1};
};

}  // namespace warren::config
