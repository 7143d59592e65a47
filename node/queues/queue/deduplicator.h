#pragma once
// Leaves out the messages whose key another message in the queue has, and those that repeat a
// publish within the deduplication window. Owned by the queue's Enqueuer.

#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "node/queues/queue/once/recent_publishes.h"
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
                                            std::span<const RecordRef> records);
  /// Enters records that without_duplicates() has just returned into the window, and returns their
  /// fingerprints for the log.
  std::vector<codec::Fingerprint> remember(std::span<const RecordRef> records);

  /// Creates the window if the settings or the log ask for one. Null otherwise.
  RecentPublishes* window();
  const RecentPublishes* window_if_any() const { return window_.get(); }
  /// Loads or trims the window. Returns false while publishes must wait for it.
  bool pump_window();

  void hold_up(PublishBatch& batch, std::span<const RecordRef> records) {
    held_up_.push_back({PublishBatchRef(&batch), {records.begin(), records.end()}});
  }
  bool holds_up_any() const { return !held_up_.empty(); }
  /// Returns the publishes in the order of their arrival.
  std::vector<HeldUpPublish> take_held_up() { return std::exchange(held_up_, {}); }

 private:
  bool is_repetition(const PublishBatch& batch, const RecordRef& record);

  QueueState& state_;
  std::vector<HeldUpPublish> held_up_;
  std::unique_ptr<RecentPublishes> window_;
  std::vector<std::pair<std::uint32_t, codec::Fingerprint>> fresh_;  ///< by ascending record number
};

}  // namespace warren::broker
