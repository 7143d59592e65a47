#include "node/shovel/value_checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cmath>

#include "base/json_text.h"
#include "base/plumbing/strings.h"
#include "node/shovel/uri.h"

namespace warren::shovel::checks {

namespace json = boost::json;

namespace {

constexpr std::size_t kNameMax = 255;

std::string_view view(const json::string& text) { return {text.data(), text.size()}; }

/// Faults go to the log and to users who may not read the parameter.
bool may_hold_password(std::string text) {
  text = to_lower(text);
  constexpr std::array kSigns{"://", "@", "pass", "pwd", "secret", "token", "uri", "url", "cred"};
  return std::any_of(kSigns.begin(), kSigns.end(),
                     [&](const char* sign) { return text.find(sign) != std::string::npos; });
}

std::string one_uri(std::string_view key, const json::value& value) {
  if (!value.is_string()) return fmt::format("{} should be binary or a list of binaries", key);
  const auto uri = parse_uri(view(value.get_string()));
  if (uri) return {};
  return fmt::format("{} is not a valid URI: {}", key, uri.error().text);
}

}  // namespace

std::string shown(const json::value& value, std::string_view key) {
  if (may_hold_password(std::string(key) + " " + json_text(value))) return "(hidden)";
  if (const auto* text = value.if_string()) return fmt::format("<<\"{}\">>", view(*text));
  if (const auto* list = value.if_array()) {
    std::string out;
    for (const auto& item : *list) out += (out.empty() ? "" : ",") + shown(item);
    return "[" + out + "]";
  }
  return json_text(value);
}

std::int64_t saturated(const json::value& number, std::int64_t least, std::int64_t most) {
  const auto given = number.to_number<double>();
  return static_cast<std::int64_t>(std::clamp(given < 0 ? std::floor(given) : std::ceil(given),
                                              static_cast<double>(least),
                                              static_cast<double>(most)));
}

std::string number(std::string_view key, const json::value& value) {
  if (value.is_number()) return {};
  return fmt::format("{} should be a number, actually was {}", key, shown(value));
}

std::string text(std::string_view key, const json::value& value) {
  if (value.is_string()) return {};
  return fmt::format("{} should be binary, actually was {}", key, shown(value));
}

std::string name(std::string_view key, const json::value& value) {
  if (!value.is_string() || value.get_string().size() <= kNameMax) return text(key, value);
  return fmt::format("{} should be less than 255 bytes, actually was {}", key,
                     value.get_string().size());
}

std::string boolean(std::string_view key, const json::value& value) {
  if (value.is_bool()) return {};
  return fmt::format("{} should be boolean, actually was {}", key, shown(value));
}

std::string ack_mode(std::string_view key, const json::value& value) {
  if (value.is_string() && std::ranges::count(kAckModeNames, view(value.get_string())) != 0)
    return {};
  return fmt::format(
      R"({} should be one of [<<"no-ack">>,<<"on-publish">>,<<"on-confirm">>], actually was {})",
      key, shown(value));
}

std::string uris(std::string_view key, const json::value& value) {
  const auto* list = value.if_array();
  if (list == nullptr) return one_uri(key, value);
  if (list->empty()) return fmt::format("{} names no URI", key);
  for (const auto& item : *list)
    if (std::string fault = one_uri(key, item); !fault.empty()) return fault;
  return {};
}

void check_terms(std::string_view where, std::span<const Term> terms, const json::object& all,
                 std::vector<std::string>& faults) {
  std::string unknown;
  for (const auto& [key, value] : all) {
    const std::string_view wanted(key);
    const bool is_known =
        std::any_of(terms.begin(), terms.end(), [&](const Term& t) { return t.key == wanted; });
    if (!is_known)
      unknown += fmt::format("{}{{<<\"{}\">>,{}}}", unknown.empty() ? "" : ",", wanted,
                             shown(value, wanted));
  }
  if (!unknown.empty())
    faults.push_back(fmt::format("Unrecognised terms [{}] in {}", unknown, where));
  for (auto term = terms.rbegin(); term != terms.rend(); ++term) {
    const auto* value = all.if_contains(term->key);
    std::string fault;
    if (value != nullptr)
      fault = term->check(term->key, *value);
    else if (term->needed)
      fault = fmt::format("Key \"{}\" not found in {}", term->key, where);
    if (!fault.empty()) faults.push_back(std::move(fault));
  }
}

}  // namespace warren::shovel::checks
