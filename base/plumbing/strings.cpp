#include "base/plumbing/strings.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>

#include <algorithm>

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

std::size_t edit_distance(std::string_view a, std::string_view b) {
  std::vector<std::vector<std::size_t>> cost(a.size() + 1, std::vector<std::size_t>(b.size() + 1));
  for (std::size_t i = 0; i <= a.size(); ++i) cost[i][0] = i;
  for (std::size_t j = 0; j <= b.size(); ++j) cost[0][j] = j;
  for (std::size_t i = 1; i <= a.size(); ++i) {
    for (std::size_t j = 1; j <= b.size(); ++j) {
      const std::size_t replace = cost[i - 1][j - 1] + (a[i - 1] == b[j - 1] ? 0 : 1);
      cost[i][j] = std::min({replace, cost[i - 1][j] + 1, cost[i][j - 1] + 1});
      const bool swapped = i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1];
      if (swapped) cost[i][j] = std::min(cost[i][j], cost[i - 2][j - 2] + 1);
    }
  }
  return cost[a.size()][b.size()];
}

}  // namespace warren
