#pragma once
// Neighbouring chunks that a late reader of the stream protocol gets as one. Each chunk costs the
// node a credit, a turn and a write, which is more than a copy of its messages costs. Pure.

#include <cstddef>
#include <string_view>
#include <vector>

#include "node/queues/stream/chunk_walk.h"
#include "node/queues/stream/entry_pack.h"

namespace warren::broker {

/// An argument of a subscription with ConsumerSpec::stream_protocol: the largest size of joined
/// chunks. Without it, no chunks are joined.
inline constexpr std::string_view kJoinedBytesArgument = "x-stream-joined-bytes";

/// The chunks and the filter outlive this object.
class JoinedChunks {
 public:
  /// `stream_end` is the position behind the stream's newest message.
  JoinedChunks(const FieldTable& arguments, const StreamFilter& filter, Position stream_end);

  /// Returns false, and adds nothing, unless the filter selects the chunk and it may follow those
  /// that were added before.
  bool add(const CachedChunk& chunk);
  std::size_t count() const { return parts_.size(); }
  /// The position behind the last message. Requires: count() != 0.
  Position end() const { return first_ + messages_; }
  /// Returns a block with a pack or a kWrappedChunk. Requires: count() != 0.
  BlockRef make_record() const;

 private:
  bool may_follow(const CachedChunk& chunk, bool is_packed) const;

  const StreamFilter& filter_;
  const Position stream_end_;
  std::size_t room_bytes_{0};
  std::vector<std::string_view> parts_;  ///< the entries of packs, or else records
  Position first_{0};
  Millis ms_{0};
  std::uint32_t messages_{0}, crc_{0};
  bool is_packed_{false};
};

}  // namespace warren::broker
