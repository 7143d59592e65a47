#pragma once
// Tells a frame of the metadata group from those of queues, without decoding it.

#include <string_view>

namespace warren::replica {

/// Whether the bytes are a frame that begins with a message of the metadata group.
bool is_metadata_frame(std::string_view bytes);

}  // namespace warren::replica
