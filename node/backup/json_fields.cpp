#include "node/backup/json_fields.h"

#include <boost/json/parse.hpp>
#include <utility>

#include "base/encoding.h"
#include "base/json_limits.h"
#include "base/plumbing/json_reader.h"
#include "base/text.h"

namespace warren::backup {

std::string text_field(const json::value& object, std::string_view key) {
  if (const json::string* hex = value_in(object, std::string(key) + "_hex").if_string())
    if (auto bytes = from_hex(*hex)) return std::move(*bytes);
  const json::string* found = value_in(object, key).if_string();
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
