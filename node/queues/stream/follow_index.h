#pragma once
// The part of a stream's index that only a migrated stream has. Owner: a StreamIndex.

#include <cstdint>
#include <string_view>

#include "node/queues/stream/follow_state.h"
#include "node/queues/stream/stream_index.h"

namespace warren::broker {

class FollowIndex {
 public:
  const FollowState& state() const { return state_; }
  /// Its chunks below FollowState::outbox_first may have left the log.
  const StreamIndex& outbox() const { return outbox_; }
  /// The number of messages in the outbox.
  std::uint64_t waiting() const;

  /// These two apply a committed entry. `stream` is the owner.
  void add_to_outbox(LogIndex entry, const Chunk& chunk, std::size_t bytes);
  void apply(LogIndex entry, const FollowStep& step, StreamIndex& stream);

  void add_changed_rows(StreamIndex::Rows& rows);
  static bool owns(std::string_view key) { return key.starts_with(kPrefix); }
  /// Requires: owns(key). Errors: corruption, unsupported.
  Result<void> restore(std::string_view key, std::string_view value);

 private:
  static constexpr char kPrefix = 'm';

  void cut_outbox();

  FollowState state_;
  StreamIndex outbox_;
  bool has_changed_{false};
};

}  // namespace warren::broker
