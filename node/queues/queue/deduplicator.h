#pragma once
// Leaves out the messages whose key another message in the queue has. Owned by the queue's
// Enqueuer.

#include <span>
#include <utility>
#include <vector>

#include "node/queues/queue/queue_state.h"

namespace warren::broker {

/// A publish that waits until the keys of the queue's messages are known.
struct HeldUpPublish {
  PublishBatchRef batch;
  std::vector<RecordRef> records;
};

/// The keys themselves are in the ledger, which forgets each one with its message.
class Deduplicator {
 public:
  explicit Deduplicator(QueueState& state) : state_(state) {}

  /// Records the key of a message in the queue, if the queue deduplicates.
  void note(const MessageView& m, Position p);
  std::vector<RecordRef> without_duplicates(const PublishBatch& batch,
                                            std::span<const RecordRef> records) const;

  void hold_up(PublishBatch& batch, std::span<const RecordRef> records) {
    held_up_.push_back({PublishBatchRef(&batch), {records.begin(), records.end()}});
  }
  bool holds_up_any() const { return !held_up_.empty(); }
  /// Returns the publishes in the order of their arrival.
  std::vector<HeldUpPublish> take_held_up() { return std::exchange(held_up_, {}); }

 private:
  QueueState& state_;
  std::vector<HeldUpPublish> held_up_;
};

}  // namespace warren::broker
