#include "node/ctl/invocation/stray_characters.h"

#include <fmt/format.h>

#include "base/plumbing/strings.h"
#include "base/text.h"

namespace warren::ctl {
namespace {

constexpr std::string_view kWordOrderMark = "\xEF\xBB\xBF";
constexpr std::size_t kStrayWarningsMax = 5;

std::string_view stray_character_of(std::string_view word, bool counts_spaces) {
  if (word.starts_with(kWordOrderMark)) return "begins with a byte order mark";
  if (word.ends_with('\r')) return "ends with a carriage return";
  if (counts_spaces && trim_ascii(word) != word) return "begins or ends with white space";
  return {};
}

bool may_be_secret(std::string_view key) {
  return key.starts_with("pass") || key == "value" || key == "addresses" || key == "expression";
}

}  // namespace

std::string_view without_stray_characters(std::string_view word) {
  if (word.starts_with(kWordOrderMark)) word.remove_prefix(kWordOrderMark.size());
  return trim_ascii(word);
}

std::string stray_character_warnings(const Invocation& invocation, bool has_failed) {
  std::string lines;
  std::size_t count = 0;
  const auto check = [&](std::string_view key, const json::value& value) {
    if (!value.is_string()) return;
    const std::string_view word = value.get_string();
    const std::string_view stray = stray_character_of(word, has_failed);
    if (stray.empty() || ++count > kStrayWarningsMax) return;
    const std::string quoted = " '" + printable(without_stray_characters(word)) + "'";
    lines += fmt::format("Warning: the argument <{}>{} {}, which counts as a part of it\n", key,
                         may_be_secret(key) ? "" : quoted, stray);
  };
  check("vhost", json::value(invocation.globals.vhost));
  for (const auto& field : invocation.args) {
    const std::string key(field.key());
    if (key.ends_with("_text") || invocation.args.contains(key + "_text")) continue;  // JSON
    check(key, field.value());
    if (const json::array* words = field.value().if_array())
      for (const json::value& word : *words) check(key, word);
  }
  return lines;
}

}  // namespace warren::ctl
