#pragma once
// The form in which RabbitMQ before 3.13 stores an AMQP 0-9-1 message in a stream. It has no header
// section, and keeps five properties under names that begin with x-basic-. Pure.

#include <string>

#include "node/message/message.h"
#include "node/wire/amqp10/message/sections.h"

namespace warren::stream_protocol {

/// Whether the entry has one of those properties.
bool is_legacy_entry(const amqp10::Sections& sections);
/// The encoded properties of such an entry. `record` is its ordinary conversion.
std::string legacy_properties(const amqp10::Sections& sections, const broker::MessageView& record);
/// Headers that are arrays or tables are left out, as RabbitMQ does.
void append_legacy_entry(const broker::MessageView& record, std::string& out);

}  // namespace warren::stream_protocol
