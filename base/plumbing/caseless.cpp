#include "base/plumbing/caseless.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <boost/locale/utf.hpp>
#include <clocale>
#include <cwctype>
#include <iterator>

#include "base/plumbing/strings.h"

namespace warren {
namespace {

bool is_ascii_byte(char byte) { return static_cast<unsigned char>(byte) < 0x80; }

}  // namespace

std::string fold_case(std::string_view text) {
  namespace utf = boost::locale::utf;
  // The C library has the tables of Unicode. On a system without them, only ASCII is folded.
  static const locale_t kUnicode = ::newlocale(LC_CTYPE_MASK, "C.UTF-8", nullptr);
  std::string lower = to_lower(text);
  if (kUnicode == nullptr || std::ranges::all_of(lower, is_ascii_byte)) return lower;
  std::string folded;
  folded.reserve(lower.size());
  for (auto at = lower.cbegin(); at != lower.cend();) {
    auto next = at;
    const utf::code_point letter = utf::utf_traits<char>::decode(next, lower.cend());
    if (is_ascii_byte(*at) || letter == utf::illegal || letter == utf::incomplete) {
      folded += *at++;
      continue;
    }
    // Some capitals have two small forms, as the Greek sigma does.
    utf::utf_traits<char>::encode(::towlower_l(::towupper_l(letter, kUnicode), kUnicode),
                                  std::back_inserter(folded));
    at = next;
  }
  return folded;
}

bool contains_caseless(std::string_view text, std::string_view part) {
  if (part.empty()) return true;
  if (!std::ranges::all_of(text, is_ascii_byte) || !std::ranges::all_of(part, is_ascii_byte))
    return fold_case(text).find(fold_case(part)) != std::string::npos;
  const auto is_same = [](unsigned char one, unsigned char other) {
    return absl::ascii_tolower(one) == absl::ascii_tolower(other);
  };
  return std::search(text.begin(), text.end(), part.begin(), part.end(), is_same) != text.end();
}

}  // namespace warren
