#pragma once
// Counts the chunks that the readers of a stream have open, and how far the readers have come. The
// counts follow each change, so no question visits all readers. Owner: a ChunkCache. Pure.

#include <cstddef>
#include <map>
#include <utility>

#include "node/queues/stream/served_reader.h"

namespace warren::broker {

class OpenChunks {
 public:
  /// Requires: the reader is new, and is removed before it is destroyed.
  void add(ServedReader& reader) { ++places_[reader.counted.passed]; }
  void remove(ServedReader& reader);
  /// Call after each change of the reader. Requires: a chunk that it has opened since the last
  /// call is still in the cache.
  void recount(ServedReader& reader);
  /// The cache no longer keeps this chunk.
  void on_dropped(LogIndex entry, const Block* block);

  /// Takes their chunks from all readers that are not owed a message.
  void close_unless_owed();
  /// From now on, no reader with an open chunk is owed a message.
  void cancel_owed_messages();

  /// The last entry that every reader has passed, but at most `limit`.
  LogIndex passed(LogIndex limit) const;
  /// The memory that only readers keep.
  std::size_t pinned_bytes() const { return pinned_bytes_; }
  /// The bytes of the chunks that readers keep for a message that they are owed.
  std::size_t owed_bytes() const { return owed_bytes_; }

 private:
  using Counted = ServedReader::Counted;
  struct Use {
    std::size_t bytes{0};
    std::size_t readers{0}, owed_readers{0};
    bool is_cached{true};
  };

  void count(const Counted& reader);
  void discount(const Counted& reader);

  ReaderList<OpenChunkHook> readers_;
  std::map<std::pair<LogIndex, const Block*>, Use> uses_;
  std::map<LogIndex, std::size_t> places_;  ///< the number of readers that have passed just so much
  std::size_t pinned_bytes_{0}, owed_bytes_{0};
};

}  // namespace warren::broker
