#pragma once
// The arguments of basic.consume that only some queue types support. Pure.

#include "base/result.h"
#include "cluster/metadata/types.h"

namespace warren::broker {

/// Refuses an argument that another queue type supports and this one does not. An argument that no
/// type knows is ignored, as in RabbitMQ.
/// Errors: invalid_argument (406), with RabbitMQ's text.
Result<void> validate_consumer_arguments(const metadata::QueueDef& queue,
                                         const FieldTable& arguments);

}  // namespace warren::broker
