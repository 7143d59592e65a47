#pragma once
// One reader of a stream and its place in it. Owned by a StreamReaders.

#include "node/queues/queue/held.h"
#include "node/queues/stream/chunk_search.h"
#include "node/queues/stream/chunk_walk.h"

namespace warren::broker {

/// A stream remembers only the position of a delivery.
inline Held held_at(Position position) {
  Held held{};
  held.position = position;
  return held;
}

struct StreamReader {
  ConsumerSpec spec;
  ConsumerSink* sink{nullptr};  ///< null until the reader resubscribes after a leader change
  StreamFilter filter;
  HeldRing held;
  Position wanted{1};     ///< the next message
  Millis since{0};        ///< earlier messages are skipped
  LogIndex entry{0};      ///< to be read next; 0 = the one after `through`
  LogIndex through{0};    ///< the last entry that the reader opened
  ChunkWalk walk;         ///< over that entry's chunk, while it has messages left
  bool old{false};        ///< the chunk was read from disc
  Position missed_at{0};  ///< `wanted`, when the reader last had to wait for the disc
  ChunkSearch search{};   ///< for `wanted` and `since`
  /// The entries behind those that have been requested for this reader.
  struct NextRun {
    LogIndex first{0};   ///< 0 if there are none
    LogIndex due_at{0};  ///< they are requested when the reader opens this entry
  };
  NextRun next_run{};

  /// Whether the reader has room for a message.
  bool wants() const {
    const bool has_room = spec.prefetch == 0 || held.size() < spec.prefetch;
    return sink != nullptr && has_room && sink->can_take();
  }
  /// Whether the reader has waited for the disc, and has had no message since.
  bool is_owed_message() const { return missed_at == wanted; }
  /// The reader opens its chunk again when it goes on.
  void let_go_of_chunk() {
    if (walk.at_end()) return;
    wanted = walk.next();
    entry = through;
    walk = {};
  }
};

}  // namespace warren::broker
