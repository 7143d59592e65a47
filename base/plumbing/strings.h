#pragma once
// Splits, trims and converts texts. Letters and white space are those of ASCII. Pure.

#include <charconv>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace warren {

/// Keeps empty parts, so there is always one part more than there are separators.
std::vector<std::string_view> split_text(std::string_view text, char separator);
/// Splits at each of the `separators`, and omits empty parts.
std::vector<std::string> split_words(std::string_view text, std::string_view separators);

std::string_view trim_ascii(std::string_view text);
std::string to_lower(std::string_view text);
std::string to_upper(std::string_view text);

/// The fewest insertions, deletions, replacements and swaps of neighbours that turn one text into
/// the other.
std::size_t edit_distance(std::string_view a, std::string_view b);

/// Reads a decimal number that fills the whole text and fits the type. It may begin with '-', but
/// not with '+' or a space.
template <class Number>
std::optional<Number> number_from(std::string_view text) {
  Number number{};
  const char* end = text.data() + text.size();
  const auto [at, error] = std::from_chars(text.data(), end, number);
  if (error != std::errc() || at != end) return std::nullopt;
  return number;
}

}  // namespace warren
