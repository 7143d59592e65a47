#pragma once
// Converts hand-written JSON to strict JSON. It accepts what RabbitMQ's parsers tolerate in
// definitions files. Pure.

#include <boost/json/fwd.hpp>
#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace warren {

/// Strict JSON with the same meaning and the same line numbers as the original.
struct StrictJson {
  std::string text;
  std::vector<std::size_t> added;  ///< ascending offsets in `text` of the inserted characters

  /// Converts an offset in `text` to a position in the original, such as "line 3, column 14".
  std::string place(std::size_t at) const;
  /// Returns the position of an item in the top-level list named `list`. Requires: `text` is valid
  /// JSON.
  std::string place_of_item(std::string_view list, std::size_t index) const;
};

/// Removes a byte order mark, comments (`//`, `/* */`, `#` at the start of a line) and trailing
/// commas. Escapes stray backslashes and control characters inside strings. Everything else is left
/// for the parser to check.
StrictJson strict_json(std::string_view text);

/// Parses a text after strict_json(). Errors: invalid_argument, with the line and the column.
Result<boost::json::value> parse_lenient_json(std::string_view text, bool allows_invalid_utf8);

}  // namespace warren
