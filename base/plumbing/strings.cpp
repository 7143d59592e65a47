#include "base/plumbing/strings.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>

namespace warren {
namespace {

absl::string_view abseil_view(std::string_view text) {
  return {text.empty() ? "" : text.data(), text.size()};
}

}  // namespace

std::vector<std::string_view> split_text(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  for (const absl::string_view part : absl::StrSplit(abseil_view(text), separator))
    parts.emplace_back(part.data(), part.size());
  return parts;
}

std::vector<std::string> split_words(std::string_view text, std::string_view separators) {
  return absl::StrSplit(abseil_view(text), absl::ByAnyChar(abseil_view(separators)),
                        absl::SkipEmpty());
}

std::string_view trim_ascii(std::string_view text) {
  const absl::string_view trimmed = absl::StripAsciiWhitespace(abseil_view(text));
  return {trimmed.data(), trimmed.size()};
}

std::string to_lower(std::string_view text) { return absl::AsciiStrToLower(abseil_view(text)); }

std::string to_upper(std::string_view text) { return absl::AsciiStrToUpper(abseil_view(text)); }

}  // namespace warren
