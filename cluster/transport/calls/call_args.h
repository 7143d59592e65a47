#pragma once
// The arguments of a control call: written as JSON, and read from what somebody sent. Pure.

#include <boost/json/object.hpp>

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"

namespace warren::transport {

/// A string under this key, at the top of a call's arguments or of its result, travels as it is:
/// behind the JSON text and a zero byte, which JSON never contains.
inline constexpr std::string_view kRawBytesKey = "raw_bytes";

/// The arguments or the result of a call as they travel.
std::string encode_call_json(const boost::json::object& object);
std::string encode_call_json(const boost::json::value& value);
/// The JSON text of such bytes, and the raw bytes if there are any.
std::pair<std::string_view, std::optional<std::string_view>> split_raw_bytes(std::string_view text);

/// Errors: invalid_argument: no JSON object, one nested too deep, or a number that no double holds.
Result<boost::json::object> parse_call_args(std::string_view bytes);

/// The columns that a listing is asked for; none = all.
std::set<std::string, std::less<>> wanted_columns(const boost::json::object& args);

}  // namespace warren::transport
