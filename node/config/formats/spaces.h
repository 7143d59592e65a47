#pragma once
// Recognises the invisible characters that text acquires when it is copied from a web page or a
// word processor. Pure.

#include <array>
#include <cstddef>
#include <string_view>

#include "base/text.h"

namespace warren::config {

/// The blanks of ASCII, Unicode's spaces, and the marks that have no width. The line feed is not
/// among them.
inline constexpr auto kSpaces = std::to_array<std::string_view>(
    {" ",      "\t",     "\r",     "\u00A0", "\u00AD", "\u1680", "\u2000", "\u2001",
     "\u2002", "\u2003", "\u2004", "\u2005", "\u2006", "\u2007", "\u2008", "\u2009",
     "\u200A", "\u200B", "\u200C", "\u200D", "\u200E", "\u200F", "\u2028", "\u2029",
     "\u202F", "\u205F", "\u2060", "\u3000", "\uFEFF"});

/// The no-break space of a file that was saved as Windows-1252 or Latin-1.
inline constexpr char kLatin1Space = '\xA0';

/// Returns the number of bytes that the spaces at the start of the text take.
/// Requires: the text does not begin in the middle of a character.
inline std::size_t leading_space_bytes(std::string_view text) {
  const std::size_t size = text.size();
  for (std::size_t before = 0; before != text.size();) {
    before = text.size();
    if (text.starts_with(kLatin1Space)) text.remove_prefix(1);
    for (const std::string_view space : kSpaces)
      if (text.starts_with(space)) text.remove_prefix(space.size());
  }
  return size - text.size();
}

/// The byte kLatin1Space can also be the last one of a character in UTF-8.
inline bool ends_with_latin1_space(std::string_view text) {
  if (!text.ends_with(kLatin1Space)) return false;
  for (std::size_t bytes = 2; bytes <= 4 && bytes <= text.size(); ++bytes)
    if (utf8_length(text.substr(text.size() - bytes)) == bytes) return false;
  return true;
}

/// Removes the spaces at both ends of the text.
inline std::string_view trim_spaces(std::string_view text) {
  for (std::size_t before = 0; before != text.size();) {
    before = text.size();
    text.remove_prefix(leading_space_bytes(text));
    if (ends_with_latin1_space(text)) text.remove_suffix(1);
    for (const std::string_view space : kSpaces)
      if (text.ends_with(space)) text.remove_suffix(space.size());
  }
  return text;
}

}  // namespace warren::config
