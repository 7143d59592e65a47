#pragma once
// The content of a backup's messages section. It has its own layout, so that the records of a node
// and the slices between nodes can change without a new backup format. Pure.

#include <cstdint>
#include <string>
#include <string_view>

#include "base/result.h"
#include "node/message/contents_slice.h"

namespace warren::backup {

struct MessageSection {
  std::uint32_t queue{0};  ///< its number in the backup
  broker::ContentsSlice slice;
  std::uint64_t body_bytes{0};
  bool expires{false};  ///< a message has a TTL of its own
};

/// Replaces `out` with the section, and returns the sum of the bodies' sizes.
/// Requires: the slice has passed decode_slice.
std::uint64_t encode_messages(std::uint32_t queue, const broker::ContentsSlice& slice,
                              std::string& out);

/// Checks the section. If `records` is given, the messages are built in it as a node's records, and
/// the slice points into it. Errors: corruption.
Result<MessageSection> decode_messages(std::string_view content, std::string* records);

}  // namespace warren::backup
