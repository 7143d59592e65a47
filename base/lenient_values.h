#pragma once
// Numbers and booleans in the forms in which web forms, templates and loosely typed languages send
// them. Pure.

#include <boost/json/value.hpp>
#include <cstdint>
#include <optional>

#include "base/field_table.h"

namespace warren {

/// An integer, a real number without a fraction, or digits as text. A number beyond 64 bits counts
/// as the largest or smallest one.
std::optional<std::int64_t> lenient_integer(const FieldValue& value);
std::optional<std::int64_t> lenient_integer(const boost::json::value& value);

/// A boolean, or the text "true" or "false".
std::optional<bool> lenient_bool(const FieldValue& value);
std::optional<bool> lenient_bool(const boost::json::value& value);

}  // namespace warren
