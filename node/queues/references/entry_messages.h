#pragma once
// Finds the messages in a log entry of a queue or a stream. Pure.

#include <cstddef>
#include <optional>
#include <string_view>

#include "node/queues/queue/log_codec.h"
#include "node/queues/stream/stream_codec.h"

namespace warren::references {

/// The offset of the first message. Nothing if the bytes are no entry with whole messages.
inline std::optional<std::size_t> messages_offset(std::string_view entry) {
  if (broker::stream_record(entry) == broker::StreamRecord::chunk) {
    const auto chunk = broker::decode_chunk(entry);
    return chunk ? std::optional(chunk->head_bytes) : std::nullopt;
  }
  const auto kind = broker::codec::kind_of(entry);
  if (!kind || !broker::codec::has_messages(*kind)) return std::nullopt;
  const auto enqueue = broker::codec::decode_enqueue(entry);
  return enqueue ? std::optional(enqueue->head_bytes) : std::nullopt;
}

}  // namespace warren::references
