#pragma once
// Reads a record of several entries (queue/large_records.h) into one block, one entry at a time, so
// that the reader can spread the work over several turns. Pure.

#include <cstdint>

#include "base/block.h"
#include "base/result.h"
#include "node/queues/queue/large_records.h"

namespace warren::queue_logs {

/// Owner: the log of the queue that wants the record.
class PiecewiseRead {
 public:
  /// `last` is the entry at `index`. Requires: is_piece(last).
  PiecewiseRead(raft::Index index, raft::Slice last);

  /// Reads one more entry. Returns the record, or null while entries are missing. After an error of
  /// `fetch` the step may be repeated. Errors: corruption, and those of `fetch`.
  Result<BlockRef> step(const broker::FetchEntry& fetch);

 private:
  bool append(const raft::Slice& part);

  const raft::Index index_;
  raft::Slice last_;  // without its head
  std::uint64_t pieces_left_{0};
  BlockRef block_;
};

}  // namespace warren::queue_logs
