#pragma once
// Serialises JSON values as valid UTF-8, with real numbers in decimal notation. Pure.

#include <boost/json/value.hpp>
#include <string>

namespace warren {

/// Appends the value. A real number is written as 0.0 or 35.2, not as 0E0.
void append_json(std::string& out, const boost::json::value& value);
void append_json(std::string& out, const boost::json::object& object);
std::string json_text(const boost::json::value& value);
/// JSON text that we stored ourselves; null when it does not parse.
boost::json::value parsed_json(const std::string& text);

}  // namespace warren
