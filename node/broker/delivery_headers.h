#pragma once
// The properties of a message as a consumer gets them: as they stand, but for three headers.
// Pure; everything else is passed on byte for byte.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "cluster/metadata/compat_level.h"
#include "node/message/return_counts.h"

namespace warren::broker {

/// The property bytes with `x-delivery-count` set, as an int64.
/// Requires: properties that were let in (scan_properties). Malformed ones come back unchanged.
std::string with_delivery_count(std::string_view properties, std::uint32_t count);

/// The property bytes of a message that has come back to a queue of this level. From level 4.3 on,
/// `x-acquired-count` counts all returns, and `x-delivery-count` only the failed ones, if there are any.
std::string with_return_counts(std::string_view properties, ReturnCounts counts, metadata::CompatLevel level);

/// The property bytes with `x-stream-offset`, as an int64.
std::string with_stream_offset(std::string_view properties, std::uint64_t offset);

/// The property bytes without the BCC header; nothing when there is none.
std::optional<std::string> without_bcc(std::string_view properties);

/// The property bytes of a message that was held back and is due: x-delay is negative, and there is no BCC header.
std::string after_delay(std::string_view properties);

}  // namespace warren::broker
