#pragma once
// Converts between the entries of the stream protocol, which are AMQP 1.0 messages, and records.

#include <string_view>

#include "base/block.h"

namespace warren::stream_protocol {

/// Lets the readers of other protocols get entries as messages with properties. Call at the start.
void install_entry_decoder();

/// Returns a block with a pack that has one entry for each of the records; null if they are
/// damaged.
BlockRef pack_of_records(std::string_view records);

}  // namespace warren::stream_protocol
