#pragma once
// The former arguments of an altered queue, as a field of its definition. Pure.

#include <boost/json/array.hpp>

#include "base/result.h"
#include "cluster/metadata/types.h"

namespace warren::broker {

class Fields;

inline constexpr const char* kFormerArgumentsField = "former_arguments";

boost::json::array former_arguments_json(const metadata::QueueDef& queue);

/// Requires: the queue's type is set. Errors: invalid_argument.
Result<void> import_former_arguments(const Fields& definition, metadata::QueueDef& queue);

}  // namespace warren::broker
