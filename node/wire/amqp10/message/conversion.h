#pragma once
// Converts values and message properties from AMQP 1.0 to AMQP 0-9-1, as RabbitMQ 4 does. The other
// direction is in from_basic.h. Pure.

#include <optional>
#include <string_view>

#include "base/field_table.h"
#include "node/message/properties.h"
#include "node/wire/amqp10/message/from_basic.h"
#include "node/wire/amqp10/types/value.h"

namespace warren::amqp10 {

/// Returns nothing for a value that AMQP 0-9-1 cannot express. A list or map loses such elements.
/// A uuid becomes the text "urn:uuid:...". Requires: value.well_formed().
std::optional<FieldValue> to_field(const Value& value);

/// Returns the annotations whose keys begin with "x-" as headers, except those that the broker sets
/// by itself. Requires: annotations.well_formed().
FieldTable annotations_to_headers(const Value& annotations);

/// Returns what the native section of a stored message says in the terms of AMQP 0-9-1.
amqp::BasicProperties stored_sections_to_basic(std::string_view native);

/// Lets consumers of other protocols, and exchanges, see the properties of AMQP 1.0 messages.
void install_message_converter();

}  // namespace warren::amqp10
