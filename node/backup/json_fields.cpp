#include "node/backup/json_fields.h"

#include <boost/json/parse.hpp>
#include <utility>

#include "base/encoding.h"
#include "base/json_limits.h"
#include "base/text.h"

namespace warren::backup {

const json::value& field(const json::value& object, std::string_view key) {
  static const json::value missing;
  const json::value* found = object.is_object() ? object.get_object().if_contains(key) : nullptr;
  return found != nullptr ? *found : missing;
}

const json::array& list_field(const json::value& object, std::string_view key) {
  static const json::array missing;
  const json::array* found = field(object, key).if_array();
  return found != nullptr ? *found : missing;
}

std::uint64_t number_field(const json::value& object, std::string_view key) {
  boost::system::error_code failed;
  const auto number = field(object, key).to_number<std::uint64_t>(failed);
  return failed ? 0 : number;
}

bool flag_field(const json::value& object, std::string_view key) {
  const bool* found = field(object, key).if_bool();
  return found != nullptr && *found;
}

std::string text_field(const json::value& object, std::string_view key) {
  if (const json::string* hex = field(object, std::string(key) + "_hex").if_string())
    if (auto bytes = from_hex(*hex)) return std::move(*bytes);
  const json::string* found = field(object, key).if_string();
  return found != nullptr ? std::string(*found) : std::string();
}

void set_text_field(json::object& object, std::string_view key, std::string_view text) {
  const std::string hex_key = std::string(key) + "_hex";
  if (is_utf8(text)) {
    object.erase(hex_key);
    object[key] = text;
    return;
  }
  object[key] = "";
  object[hex_key] = to_hex(text);
}

json::value parse_object(std::string_view text) {
  boost::system::error_code failed;
  json::value value = json::parse(text, failed, {}, deep_json());
  if (failed || !value.is_object()) return nullptr;
  return value;
}

}  // namespace warren::backup
