#include "node/broker/policies/required_text.h"

#include <cstddef>

namespace warren::broker {

namespace {

constexpr std::size_t kNotFollowed = std::string_view::npos;

bool is_letter_or_digit(char c) {
  return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
}

/// Whether the escape at `at` is two characters long and changes nothing after it.
bool is_short_escape(std::string_view pattern, std::size_t at) {
  if (at + 1 >= pattern.size()) return false;
  const char c = pattern[at + 1];
  return !is_letter_or_digit(c) || std::string_view("dDwWsSbBAzZ").find(c) != kNotFollowed;
}

/// The position of the bracket that ends the character class at `at`.
std::size_t end_of_class(std::string_view pattern, std::size_t at) {
  ++at;
  if (pattern.substr(at).starts_with('^')) ++at;
  for (const std::size_t first = at; at < pattern.size(); ++at) {
    if (pattern[at] == ']' && at != first) return at;
    if (pattern[at] == '[') break;
    if (pattern[at] == '\\' && !is_short_escape(pattern, at++)) break;
  }
  return kNotFollowed;
}

/// Whether the group that begins `rest` leaves the meaning of the other characters as it is.
bool is_plain_group(std::string_view rest) {
  if (rest.starts_with("(*")) return false;
  return !rest.starts_with("(?") || rest.starts_with("(?:") || rest.starts_with("(?!") ||
         rest.starts_with("(?=");
}

}  // namespace

std::string required_text(std::string_view pattern) {
  std::string longest, run;
  const auto end_run = [&] {
    if (run.size() > longest.size()) longest = run;
    run.clear();
  };
  int depth = 0;  // a group may be optional or have alternatives, so its characters do not count
  for (std::size_t at = 0; at < pattern.size(); ++at) {
    char c = pattern[at];
    bool plain = false;
    switch (c) {
      case '\\':
        if (!is_short_escape(pattern, at)) return {};
        c = pattern[++at];
        plain = !is_letter_or_digit(c);
        break;
      case '[':
        at = end_of_class(pattern, at);
        if (at == kNotFollowed) return {};
        break;
      case '(':
        if (!is_plain_group(pattern.substr(at))) return {};
        ++depth;
        break;
      case ')': --depth; break;
      case '|':
        if (depth == 0) return {};
        break;
      case '{':
        while (at + 1 < pattern.size() &&
               std::string_view("0123456789, \t").find(pattern[at + 1]) != kNotFollowed)
          ++at;
        [[fallthrough]];
      case '*':
      case '+':
      case '?':
        if (!run.empty()) run.pop_back();  // the quantifier is about that character
        break;
      case '}':
      case '.':
      case '^':
      case '$': break;
      default: plain = true;
    }
    if (plain && depth == 0)
      run.push_back(c);
    else
      end_run();
  }
  end_run();
  return longest;
}

}  // namespace warren::broker
