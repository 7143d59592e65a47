#include "node/queues/stream/joined_chunks.h"

#include <algorithm>

#include "base/bound.h"
#include "base/plumbing/crc32.h"
#include "base/plumbing/probe.h"
#include "node/queues/stream/stream_requests.h"

namespace warren::broker {
namespace {

/// The newest messages keep their chunks, whose offsets the stream's statistics name.
constexpr Bound<Position> kUnjoinedMessages{"newest messages that are not joined", 256, 1};
/// Records are converted in one step of the event loop, whereas entries are only copied.
constexpr std::uint32_t kJoinedRecordsMax = 512, kJoinedPackEntriesMax = 4096;
constexpr std::int64_t kJoinedChunkBytesMax = 256 << 10;

/// RabbitMQ's library for Node.js reads a chunk correctly only if a sub-entry is alone in it. That
/// library cannot read a pack with one behind its first entry anyway, so only the first is
/// examined.
bool is_joinable_pack(EntryPack pack) {
  if (pack.records != pack.entries) return false;
  const auto first = take_entry(pack.data);
  return first && !first->batch;
}

}  // namespace

JoinedChunks::JoinedChunks(const FieldTable& arguments, const StreamFilter& filter,
                           Position stream_end)
    : filter_(filter), stream_end_(stream_end) {
  if (const FieldValue* most = arguments.find(kJoinedBytesArgument))
    room_bytes_ = static_cast<std::size_t>(
        std::clamp<std::int64_t>(most->as_int().value_or(0), 0, kJoinedChunkBytesMax));
}

bool JoinedChunks::may_follow(const CachedChunk& chunk, bool is_packed) const {
  if (chunk.end() + kUnjoinedMessages > stream_end_ ||
      std::uint64_t{messages_} + chunk.count >
          (is_packed ? kJoinedPackEntriesMax : kJoinedRecordsMax))
    return false;
  // A client shows the time of a chunk for each of its messages.
  return parts_.empty() || (chunk.first == end() && is_packed == is_packed_ && chunk.ms == ms_);
}

bool JoinedChunks::add(const CachedChunk& chunk) {
  if (chunk.count == 0 || room_bytes_ == 0) return false;
  const auto pack = read_pack(MessageView(chunk.records()));
  if (!may_follow(chunk, is_pack(MessageView(chunk.records())))) return false;
  if (pack && (pack->data.size() > room_bytes_ || !is_joinable_pack(*pack))) return false;
  const ChunkPart part = take_whole(chunk.records(), chunk.count, filter_);
  const std::string_view bytes = pack ? pack->data : part.records;
  if (!part.is_selected || bytes.size() > room_bytes_) return false;
  if (parts_.empty()) {
    first_ = chunk.first;
    ms_ = chunk.ms;
    is_packed_ = pack.has_value();
  }
  // The checksums date from the publishes, so a client still detects any later damage.
  if (pack) crc_ = parts_.empty() ? pack->crc : crc32_of_both(crc_, pack->crc, bytes.size());
  parts_.push_back(bytes);
  messages_ += chunk.count;
  room_bytes_ -= bytes.size();
  return true;
}

BlockRef JoinedChunks::make_record() const {
  WARREN_PROBE("a late reader gets joined chunks");
  if (!is_packed_) return make_carrier(kWrappedChunk, {}, parts_, ms_);
  return pack_of_simple_entries(parts_, static_cast<std::uint16_t>(messages_), crc_, ms_);
}

}  // namespace warren::broker
