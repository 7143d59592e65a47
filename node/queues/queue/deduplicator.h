#pragma once
// Leaves out the messages whose key another message in the queue has, and those that repeat a
// publish within the deduplication window. Owned by the queue's Enqueuer.

#include <map>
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

/// The keys themselves are in the ledger, which forgets each one with its message. once/README.md
/// has the rules of the window.
class Deduplicator {
 public:
  explicit Deduplicator(QueueState& state) : state_(state) {}

  /// Records the key of a message in the queue, if the queue deduplicates.
  void note(const MessageView& m, Position p);
  std::vector<RecordRef> without_duplicates(const PublishBatch& batch,
                                            std::span<const RecordRef> records);
  /// A duplicate within its own batch shares the fate of its original. Call this if a limit has
  /// admitted only some of the records that without_duplicates() has just returned.
  void refuse_copies(PublishBatch& batch, std::span<const RecordRef> admitted);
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
  /// A record that is new to the window.
  struct Fresh {
    std::uint32_t record;
    codec::Fingerprint fingerprint;
    std::uint32_t id_rest;
    bool counts_reuse;  ///< whether its id counts as reused if the window has it
  };
  /// The number of the first record with each key in a batch.
  using Originals = std::map<MessageKey, std::uint32_t>;

  bool is_compared(const PublishBatch& batch, const MessageView& message) const;
  bool is_repetition(const PublishBatch& batch, const RecordRef& record, Originals& originals);
  bool is_key_taken(const PublishBatch& batch, const MessageKey& key);
  bool repeats_in_batch(const MessageKey& key, std::uint32_t record, Originals& originals);

  QueueState& state_;
  std::vector<HeldUpPublish> held_up_;
  std::unique_ptr<RecentPublishes> window_;
  std::vector<Fresh> fresh_;                                     ///< by ascending record number
  std::vector<std::pair<std::uint32_t, std::uint32_t>> copies_;  ///< a record and its original
};

}  // namespace warren::broker
