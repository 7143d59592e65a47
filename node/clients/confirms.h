#pragma once
// The batches of one publisher that wait for their confirms, and the metrics of those confirms. A
// protocol only turns a settled batch into its own acknowledgements. Pure.

#include <cstddef>
#include <cstdint>
#include <deque>
#include <vector>

#include "base/lazy_container.h"
#include "node/clients/caller.h"

namespace warren::broker {

/// Owner: the object that owns the Caller. Every batch that it hands out has its `rejected` records
/// sorted. Invariant: `waiting_` is in the order of the sequence numbers, and its first batch has
/// not been retired. A retired batch behind it has the count 0.
class Confirms final {
 public:
  explicit Confirms(Caller& caller) : caller_(caller) {}

  /// Call from BatchPublisher::on_dispatched.
  void await(const PublishBatchRef& batch) { waiting_.push_back(batch); }
  /// Returns the oldest batch if all its queues have answered, and null otherwise.
  PublishBatch* oldest_settled();
  /// The client has its answers for the oldest batch. Requires: oldest_settled() is not null.
  void retire_oldest();

  /// A protocol that may confirm out of order calls this from Publisher::on_settled.
  void note_settled(PublishBatch& batch) { settled_.emplace_back(&batch); }
  /// Calls `answer` with each noted batch that is still waiting, oldest first, and retires it. A
  /// slow queue therefore delays no other confirms.
  template <class Answer>
  void answer_settled(const Answer& answer) {
    if (settled_.empty()) return;
    sort_settled();
    for (const PublishBatchRef& batch : settled_) {
      answer(*batch);
      retire(*batch);
      batch->block.reset();  // the batch may stay behind a waiting one for long
    }
    settled_.clear();
    drop_retired();
  }

  /// Counts `records` from number `first` on as confirmed, except those that a queue has refused.
  /// Returns the number of confirmed records.
  std::uint32_t count(const PublishBatch& batch, std::uint32_t first, std::uint32_t records);
  /// Counts confirmed messages without their batch. `exchange` may be null.
  void count(ExchangeCounts* exchange, std::uint64_t messages);
  /// Records the time until a confirm. Retiring a batch does this for each type of its queues.
  void record_time(metadata::QueueType type, Millis begun_ms);

  /// The client has gone, so its publisher is not notified any more.
  void abandon();
  std::size_t batches() const { return waiting_.size(); }
  std::size_t messages() const;

 private:
  void sort_settled();
  void retire(PublishBatch& batch);
  void drop_retired();

  Caller& caller_;
  LazyContainer<std::deque<PublishBatchRef>> waiting_;
  std::vector<PublishBatchRef> settled_;
  std::size_t retired_{0};  // among waiting_
};

}  // namespace warren::broker
