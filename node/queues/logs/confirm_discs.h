#pragma once
// Controls how many discs must hold a message before it is confirmed, for the queues that this node
// leads. A Raft group with one voter commits on one disc, so its confirms wait here for a second
// replica that is in sync. A queue with fewer discs than min-confirm-discs refuses publishes. Pure.
// Owner: the broker's thread, outside the replica's turn.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "base/clock.h"
#include "cluster/replica/replica_node.h"
#include "node/queues/logs/confirm_options.h"
#include "node/queues/logs/copies_in_sync.h"
#include "node/queues/logs/groups_owner.h"
#include "node/queues/queue/queue_api.h"

namespace warren::queue_logs {

/// The state of one queue, for operators.
struct QueueDiscs {
  std::size_t discs{1};     ///< the discs that a confirm currently waits for
  std::size_t least{1};     ///< with fewer, publishes are refused
  bool on_one_disc{false};  ///< confirms on one disc despite having several replicas
};

/// Invariant: each batch held here expects one additional answer. Bounds: the publishers' nodes
/// limit the bytes of unanswered publishes.
class ConfirmDiscs {
 public:
  struct Links {
    const replica::ReplicaNode& replica;
    const GroupsOwner& owner;
    const Clock& clock;
    std::function<bool(raft::NodeId)> connected;
    std::function<bool(raft::NodeId)> stops;  ///< the member is about to stop; may be empty
    std::function<std::size_t(const metadata::QueueDef&)> wanted_copies;
    /// Asks for the next step towards a new queue's second replica at once; may be empty.
    std::function<void(metadata::QueueUid)> hurry{};
  };
  ConfirmDiscs(Links links, const ConfirmOptions& options)
      : links_(std::move(links)), options_(options) {}

  /// Called when this node starts serving the queue.
  void lead(metadata::QueueUid uid);
  /// Called when this node stops serving the queue. The waiting publishes are then resent to the
  /// next leader.
  void end(metadata::QueueUid uid);
  /// The queue's copies or their votes have changed.
  void look_at(metadata::QueueUid uid);

  /// False when the queue has to refuse a publish, because it has too few discs.
  bool takes(metadata::QueueUid uid, const broker::PublishBatch& batch,
             std::span<const broker::RecordRef> records);
  /// These records end at `index`. Holds the batch back if the commit alone may not be enough.
  void add(metadata::QueueUid uid, broker::LogIndex index, broker::PublishBatch& batch,
           std::span<const broker::RecordRef> records);
  /// Confirms the publishes that are on enough discs, and refuses those that cannot be. Call after
  /// each turn of the replica.
  void answer();
  /// Whether publishes are waiting, in which case answer() must be called even when nothing
  /// arrives.
  bool waits() const { return !awaited_.empty(); }

  /// Checks some of the queues that may be confirming on one disc. Call about every 50 ms.
  void tick();
  /// The queues led here that have several copies and confirm on one disc, as tick() found them.
  std::size_t queues_on_one_disc() const { return on_one_disc_; }
  /// Nothing unless this node serves the queue.
  std::optional<QueueDiscs> discs_of(metadata::QueueUid uid);

 private:
  struct Waiting {
    broker::LogIndex index;
    Millis since;
    std::size_t least;
    broker::PublishBatchRef batch;
    std::vector<std::uint32_t> records;  ///< record numbers, if the publish may have to be refused
  };
  struct Led {
    CopiesInSync copies;
    std::vector<Waiting> waiting;  ///< in the order of the log
    Millis since{0};
    std::uint64_t policy_epoch{0};  ///< the epoch for which `least` and `all_copies` were computed
    std::uint8_t least{1};
    bool all_copies{false};
    bool on_one_disc{false};  ///< as counted in on_one_disc_
    bool is_new{false};       ///< began with one empty replica, and its second is not in sync yet
  };

  /// Returns the queue's state with its policies refreshed, or null unless this node serves the
  /// queue.
  Led* find(metadata::QueueUid uid);
  const raft::Core* leading_core(metadata::QueueUid uid) const;
  bool expects_copies(metadata::QueueUid uid, const Led& led, std::size_t least) const;
  bool awaits_second_copy(metadata::QueueUid uid, const raft::Core& leader, Millis waited) const;
  Millis patience_with(raft::NodeId node) const;
  void take_answered(metadata::QueueUid uid, Led& led, std::vector<broker::PublishBatchRef>& done);
  void note(Led& led, bool on_one_disc);

  Links links_;
  const ConfirmOptions options_;
  std::map<metadata::QueueUid, Led> led_;
  std::set<metadata::QueueUid> awaited_;  ///< queues with waiting publishers
  std::set<metadata::QueueUid> watched_;  ///< queues that may have one voter and several replicas
  metadata::QueueUid watched_to_{0};
  std::size_t on_one_disc_{0};
};

}  // namespace warren::queue_logs
