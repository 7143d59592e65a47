#pragma once
// Reads and writes the names in JSON that came from a file or a node. Pure.

#include <boost/json/object.hpp>
#include <boost/json/value.hpp>
#include <string>
#include <string_view>

namespace warren::backup {

namespace json = boost::json;

/// JSON holds only UTF-8. Other names stand in hexadecimal under `key` + "_hex", as in definitions.
/// A field that is missing or has another type reads as empty.
std::string text_field(const json::value& object, std::string_view key);
void set_text_field(json::object& object, std::string_view key, std::string_view text);

/// Returns null if the text is not a JSON object.
json::value parse_object(std::string_view text);

}  // namespace warren::backup
