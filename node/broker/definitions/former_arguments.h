#pragma once
// The former arguments of an altered queue, as a field of its definition. Private to definitions.

#include <boost/json/object.hpp>

#include "cluster/metadata/types.h"
#include "node/broker/definitions/json_values.h"

namespace warren::broker {

/// A queue without former arguments gets no field.
void export_former_arguments(const metadata::QueueDef& queue, boost::json::object& definition);

/// Requires: the queue's type is set. Errors: invalid_argument.
Result<void> import_former_arguments(const Fields& definition, metadata::QueueDef& queue);

}  // namespace warren::broker
