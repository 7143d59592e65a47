#pragma once
// Reads fields of JSON that came from a file or a node. A field that is missing or has another type
// reads as empty. Pure.

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/value.hpp>
#include <cstdint>
#include <string>
#include <string_view>

namespace warren::backup {

namespace json = boost::json;

const json::value& field(const json::value& object, std::string_view key);
const json::array& list_field(const json::value& object, std::string_view key);
// These would return a reference into a temporary copy.
void field(const json::object& object, std::string_view key) = delete;
void list_field(const json::object& object, std::string_view key) = delete;
std::uint64_t number_field(const json::value& object, std::string_view key);
bool flag_field(const json::value& object, std::string_view key);

/// JSON holds only UTF-8. Other names stand in hexadecimal under `key` + "_hex", as in definitions.
std::string text_field(const json::value& object, std::string_view key);
void set_text_field(json::object& object, std::string_view key, std::string_view text);

/// Returns null if the text is not a JSON object.
json::value parse_object(std::string_view text);

}  // namespace warren::backup
