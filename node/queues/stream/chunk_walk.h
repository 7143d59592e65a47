#pragma once
// A reader's place in one chunk of a stream. It gives single messages or the whole chunk, whichever
// protocol published them.

#include <memory>
#include <string_view>

#include "node/queues/stream/pack_messages.h"
#include "node/queues/stream/stream_codec.h"
#include "node/queues/stream/stream_start.h"

namespace warren::broker {

/// A chunk and its records, which start at offset `from` in `block`.
struct CachedChunk {
  Position first{0};
  std::uint32_t count{0};
  Millis ms{0};
  BlockRef block;
  std::uint32_t from{0};
  Position end() const { return first + count; }
  const char* records() const { return block->data() + from; }
};

/// Records that a reader of chunks gets together if its filter selects one of them.
struct ChunkPart {
  std::string_view records;
  bool is_selected{false};
};
/// `first` is a pack, or the first of `count` other records.
ChunkPart take_whole(const char* first, std::uint64_t count, const StreamFilter& filter);

class ChunkWalk {
 public:
  ChunkWalk() = default;
  /// Requires: the chunk contains `from`. `entry` is its log entry, if that is known.
  ChunkWalk(const CachedChunk& chunk, Position from, LogIndex entry = 0);

  bool at_end() const { return next_ == chunk_.end(); }
  bool at_start() const { return next_ == chunk_.first; }
  Position next() const { return next_; }
  Position end() const { return chunk_.end(); }
  const Block* block() const { return chunk_.block.get(); }
  /// The memory that the walk keeps beside its chunk.
  std::size_t own_bytes() const {
    return (unpacking_ ? unpacking_->memory_bytes() : 0) + (made_ ? made_->capacity() : 0);
  }

  /// These two fill in the message, block and position of `delivery`, which stay valid until the
  /// walk is changed again. They return whether the filter selects it. Requires: !at_end().
  bool take_message(const StreamFilter& filter, std::string_view stream, Delivery& delivery);
  /// The message is a pack or a kWrappedChunk. The position is the last one that it covers.
  bool take_chunk(const StreamFilter& filter, Delivery& delivery);
  /// Returns the bytes that have been decompressed since the last call.
  std::size_t take_inflated_bytes() { return unpacking_ ? unpacking_->take_inflated_bytes() : 0; }

 private:
  bool take_packed_message(const StreamFilter& filter, std::string_view stream, Delivery& delivery);
  void note_place(const char* body, Delivery& delivery) const;

  CachedChunk chunk_;
  LogIndex entry_{0};
  Position next_{0};
  const char* at_{nullptr};  ///< the record that has `next_`
  bool packed_{false};
  std::unique_ptr<PackMessages> unpacking_;
  BlockRef made_;  ///< the newest record that is not in the chunk
};

}  // namespace warren::broker
