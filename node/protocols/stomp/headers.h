#pragma once
// Converts between STOMP headers and the properties of messages, the arguments of queues and the
// arguments of consumers. Pure.

#include <string>
#include <string_view>

#include "base/field_table.h"
#include "node/message/properties.h"
#include "node/protocols/stomp/refusal.h"
#include "node/wire/stomp/frame.h"

namespace warren::stomp {

/// The properties of the message of a SEND frame.
OrRefusal<amqp::BasicProperties> properties_of(const Frame& frame);
/// Appends the headers of a MESSAGE frame that come from the encoded properties.
void append_properties(std::string& head, Version version, std::string_view properties);

OrRefusal<FieldTable> queue_arguments_of(const Frame& frame);
OrRefusal<FieldTable> consumer_arguments_of(const Frame& frame);
/// Whether the header is `true`; `otherwise` if it is neither `true` nor `false`.
bool flag_of(const Frame& frame, std::string_view name, bool otherwise);

}  // namespace warren::stomp
