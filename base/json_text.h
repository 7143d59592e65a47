#pragma once
// JSON values as the text that programs read: always valid UTF-8, and fractions with a point. Pure.

#include <boost/json/value.hpp>
#include <string>

namespace warren {

/// Appends the value. A number that is no integer is written as people write it: 0.0, 35.2; not
/// 0E0.
void append_json(std::string& out, const boost::json::value& value);
void append_json(std::string& out, const boost::json::object& object);
std::string json_text(const boost::json::value& value);
/// JSON text that we stored ourselves; null when it does not parse.
boost::json::value parsed_json(const std::string& text);

}  // namespace warren
