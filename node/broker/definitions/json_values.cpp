#include "node/broker/definitions/json_values.h"

#include "base/encoding.h"
#include "base/lenient_json.h"
#include "base/lenient_values.h"
#include "base/plumbing/strings.h"
#include "node/broker/definitions/definitions.h"

#include <boost/json/stream_parser.hpp>
#include <fmt/format.h>

#include <charconv>
#include <cmath>

namespace warren::broker {

namespace json = boost::json;

Result<json::value> parse_json(std::string_view text) {
  auto value = parse_lenient_json(text, true);
  if (!value) return make_error(Errc::invalid_argument, "not JSON at " + value.error().text);
  return value;
}

Error Fields::wrong(std::string_view text) const {
  return make_error(Errc::invalid_argument, fmt::format("{}: {}", what_, text));
}

const json::value* Fields::find(std::string_view key) const {
  const json::value* found = object_.if_contains({key.data(), key.size()});
  return found == nullptr || found->is_null() ? nullptr : found;
}

Result<std::string> Fields::text(std::string_view key) const {
  const json::value* found = find(key);
  if (found == nullptr) return wrong(fmt::format("field '{}' is missing", key));
  if (!found->is_string()) return wrong(fmt::format("field '{}' is not a text", key));
  const json::value* hex = find(std::string(key) + std::string(kHexSuffix));
  if (hex == nullptr) return to_text(found->get_string());
  auto bytes = hex->is_string() ? from_hex(hex->get_string()) : std::nullopt;
  if (!bytes) return wrong(fmt::format("field '{}{}' is not hexadecimal", key, kHexSuffix));
  return std::move(*bytes);
}

Result<std::string> Fields::text(std::string_view key, std::string_view otherwise) const {
  if (find(key) == nullptr) return std::string(otherwise);
  return text(key);
}

Result<bool> Fields::boolean(std::string_view key, bool otherwise) const {
  const json::value* found = find(key);
  if (found == nullptr) return otherwise;
  if (const auto value = lenient_bool(*found)) return *value;
  return wrong(fmt::format("field '{}' is not true or false", key));
}

Result<std::int64_t> Fields::integer(std::string_view key, std::int64_t otherwise) const {
  const json::value* found = find(key);
  if (found == nullptr) return otherwise;
  if (const auto number = lenient_integer(*found)) return *number;
  // Old brokers let priorities have a fraction.
  if (found->is_double() && std::abs(found->get_double()) < 1e15)
    return static_cast<std::int64_t>(found->get_double());
  return wrong(fmt::format("field '{}' is not an integer", key));
}

Result<std::vector<std::string>> Fields::words(std::string_view key) const {
  std::vector<std::string> out;
  const json::value* found = find(key);
  if (found == nullptr) return out;
  if (const auto* list = found->if_array()) {
    for (const json::value& item : *list) {
      if (!item.is_string()) return wrong(fmt::format("field '{}' holds more than texts", key));
      out.push_back(to_text(item.get_string()));
    }
    return out;
  }
  if (!found->is_string()) return wrong(fmt::format("field '{}' is not a list", key));
  std::string list = to_text(found->get_string());
  std::erase(list, ' ');
  return split_words(list, ",");
}

Result<std::map<std::string, std::int64_t>> Fields::numbers(std::string_view key) const {
  auto entries = object(key);
  if (!entries) return entries.error();
  std::map<std::string, std::int64_t> out;
  for (const auto& [name, value] : *entries) {
    const auto number = lenient_integer(value);
    if (!number)
      return wrong(fmt::format("'{}' of field '{}' is not an integer", to_text(name), key));
    out[to_text(name)] = *number;
  }
  return out;
}

std::optional<json::object> object_of_pairs(const json::value& value) {
  const auto* list = value.if_array();
  if (list == nullptr) return std::nullopt;
  json::object out;
  for (const json::value& item : *list) {
    const auto* pair = item.if_array();
    if (pair == nullptr || pair->size() != 2 || !(*pair)[0].is_string()) return std::nullopt;
    out[(*pair)[0].get_string()] = (*pair)[1];
  }
  return out;
}

Result<json::object> Fields::object(std::string_view key) const {
  const json::value* found = find(key);
  if (found == nullptr) return json::object();
  if (const auto* entries = found->if_object()) return *entries;
  if (auto pairs = object_of_pairs(*found)) return *std::move(pairs);
  return wrong(fmt::format("field '{}' is not an object", key));
}

}  // namespace warren::broker
