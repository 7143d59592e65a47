#pragma once
// Finds a position or a time within a long block of the StreamIndex by bisection. Pure. Owner: a
// reader.

#include "node/queues/stream/stream_index.h"

namespace warren::broker {

/// The reader's *candidate* is the first chunk that it has not ruled out.
class ChunkSearch {
 public:
  struct Step {
    LogIndex candidate{0}, probe{0};
    LogIndex committed{0};  ///< no later entry may be read
  };

  /// The chunk to read next. It is the candidate itself if few chunks are left to search.
  LogIndex probe(const StreamIndex& index, LogIndex candidate) const;
  /// Narrows the search. `is_early` says that the probe has messages, and that all of them are
  /// before the wanted one. Returns false if the reader must keep its candidate and probe again.
  bool advances_to(const StreamIndex& index, Step step, bool is_early);

 private:
  LogIndex end_{0};  ///< probes are before this entry
};

}  // namespace warren::broker
