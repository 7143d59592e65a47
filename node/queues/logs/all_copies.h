#pragma once
// Holds back confirms until every replica of the queue has the messages on disc, when the
// confirm-after policy or the messages themselves request that. Pure. Owner: the broker's thread.

#include <map>
#include <span>

#include "node/queues/queue/queue_api.h"

namespace warren::queue_logs {

/// One instance serves one queue while this node leads it. Invariant: each batch held here expects
/// one additional answer.
class AllCopies {
 public:
  /// Whether one of the records requests a confirm from all replicas.
  static bool wished(const broker::PublishBatch& batch, std::span<const broker::RecordRef> records);
  /// Whether all records are dead letters, for whose confirm no publisher waits. The parcel of a
  /// commit counts as one, because its targets apply their own policies.
  static bool are_dead(const broker::PublishBatch& batch,
                       std::span<const broker::RecordRef> records);

  /// Holds a batch whose records end at `index`. `wished` is false if only the policy requests the
  /// wait.
  void add(broker::LogIndex index, broker::PublishBatch& batch, bool wished);
  bool empty() const { return waiting_.empty(); }
  /// The size of the waiting batches.
  std::uint64_t bytes() const { return bytes_; }
  /// Reports that every replica has the log up to `index`. `all` says that a policy still requests
  /// the wait for all messages.
  void reached(broker::LogIndex index, bool all);
  /// Called when this node stops leading the queue. The messages are then resent to the next
  /// leader.
  void end();

 private:
  struct Waiting {
    broker::PublishBatchRef batch;
    bool wished;
  };
  std::multimap<broker::LogIndex, Waiting> waiting_;
  std::uint64_t bytes_{0};
  bool for_policy_{false};  ///< some batches wait only because of the policy
};

}  // namespace warren::queue_logs
