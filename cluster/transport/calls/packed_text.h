#pragma once
// Compresses a long text argument of a call so that it fits into one message.

#include <cstddef>
#include <string>
#include <string_view>

#include "base/result.h"

namespace warren::transport {

/// Shape: base64 of gzip.
std::string pack_text(std::string_view text);
/// Errors: corruption (pack_text did not make it), exhausted (the text is longer than `max_bytes`).
Result<std::string> unpack_text(std::string_view packed, std::size_t max_bytes);

}  // namespace warren::transport
