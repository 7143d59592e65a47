#pragma once
// The arguments of a definition in JSON, without a loss of their bytes and types. An argument that
// JSON cannot hold is also listed in the field `arguments_hex`, as an encoded table of one entry.

#include <boost/json/object.hpp>

#include "base/field_table.h"
#include "node/broker/definitions/json_values.h"

namespace warren::broker {

/// Adds the field `arguments_hex` to the definition, if these arguments need it.
void put_exact_arguments(boost::json::object& definition, const FieldTable& arguments);

/// Reads the field `arguments`. An exact entry counts only while that field still shows its value,
/// so a file can be edited by hand. Errors: invalid_argument.
Result<FieldTable> read_exact_arguments(const Fields& definition);

}  // namespace warren::broker
