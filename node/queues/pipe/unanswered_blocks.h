#pragma once
// The published blocks that one peer has not answered, each with its parts for the peer's queues.
// Pure. Owner: ClientSide.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <vector>

#include "node/queues/pipe/backlog.h"
#include "node/queues/pipe/by_queue.h"
#include "node/queues/pipe/publish_part.h"

namespace warren::broker::pipe {

/// Invariant: the entries ascend by id.
class UnansweredBlocks {
 public:
  struct Entry {
    std::uint64_t id;
    PublishBatchRef batch;  ///< null = every part is done
    BlockRef block;
    std::vector<PublishPart> parts;
  };

  /// Adds a part to the block with this id. `batch` and `block` are used if the id is new or done.
  /// The entry's batch expects one more answer afterwards.
  Entry& add(std::uint64_t id, PublishBatchRef batch, BlockRef block, PublishPart part);
  /// The same for a publish of the backlog, which has been confirmed already.
  Entry& restore(std::uint64_t id, const Backlog::Entry& kept);
  /// Marks the part as done. The caller gives the answer to the batch.
  void finish(Entry& entry, PublishPart& part);
  /// Invalidates all references to entries.
  void drop_finished();

  Entry* find(std::uint64_t id);
  /// Calls `each` for the parts of this queue that are not done.
  void each_of(metadata::QueueUid uid, const std::function<void(Entry&, PublishPart&)>& each);
  std::deque<Entry>& all() { return entries_; }
  std::size_t bytes() const { return bytes_; }

 private:
  std::deque<Entry> entries_;
  QueueIndex ids_;  // of the parts that are not done
  std::size_t bytes_{0};
  std::size_t finished_{0};  // among entries_
};

}  // namespace warren::broker::pipe
