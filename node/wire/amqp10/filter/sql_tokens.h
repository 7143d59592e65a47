#pragma once
// Cuts an SQL filter expression into tokens. Pure.
// Source: OASIS AMQP Filter Expressions 1.0, section 6.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace warren::amqp10 {

/// The limits of RabbitMQ. The number of tokens also bounds the depth of the parser's recursion.
inline constexpr std::size_t kSqlCharactersMax = 4096, kSqlTokensMax = 200;

struct SqlToken {
  enum class Kind : std::uint8_t {
    word,            ///< a keyword, an operator, a parenthesis or a comma
    name,            ///< an identifier, perhaps with a section and a dot in front
    delimited_name,  ///< an identifier in square brackets
    string,
    binary,
    integer,
    real,
  };
  Kind kind;
  std::string text;  ///< without quotes and escapes
  long double number{0};
};

/// Returns nothing if the text has an invalid token or exceeds a limit.
std::optional<std::vector<SqlToken>> sql_tokens(std::string_view text);

}  // namespace warren::amqp10
