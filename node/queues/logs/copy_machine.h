#pragma once
// The state machine of one replica, which is either a queue or a stream, as the catalogue declares.
// A node may open a group before its catalogue knows the queue. The stored state then shows the
// kind, by the key of the checkpoint's head row and by the type tag of each record. Owner: the
// group's ReplicaNode.

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <vector>

#include "cluster/metadata/types.h"
#include "cluster/replica/state_machine.h"
#include "node/queues/logs/state_digest.h"
#include "node/queues/queue/faults/fallible_machine.h"
#include "node/queues/queue/queue_machine.h"
#include "node/queues/stream/stream_machine.h"

namespace warren::replica {
class ReplicaNode;
}

namespace warren::queue_logs {

/// The copies of a node report their changes here, so that nothing has to search the idle ones.
struct CopyChanges {
  std::uint64_t count{0};  ///< of applied records and snapshots
  /// The copies that may have messages behind CopyMachine::Comparison::equal_to.
  std::set<metadata::QueueUid> uncompared;
};

/// Invariant: a log holds records of one kind, from the first to the last.
/// A copy that knew no kind at a checkpoint has written the head row of an empty queue. A stream
/// ignores that row, and erases it with its next checkpoint.
class CopyMachine : public broker::FallibleMachine {
 public:
  /// The arguments are those of broker::QueueMachine. `changes` lives as long as the owner.
  CopyMachine(metadata::QueueUid uid, const broker::QueueOptions& options,
              broker::MemoryBudget& budget, broker::CopyOwner& owner,
              CopyChanges* changes = nullptr)
      : owner_(owner), queue_(uid, options, budget, owner), changes_(changes) {}

  bool followers_wait() const override { return false; }
  bool is_read_on(raft::NodeId node) const override { return stream_ && stream_->is_read_on(node); }
  void apply(const replica::Command& command) override;
  bool takes_tails() const override { return true; }
  bool unfinished() const override { return !has_failed() && machine().unfinished(); }
  void checkpoint(replica::RowSink& rows) override;
  std::vector<raft::Index> live() const override;
  raft::Index live_from() const override { return has_failed() ? 1 : machine().live_from(); }
  std::shared_ptr<const IndexSet> live_set() const override {
    return has_failed() ? nullptr : machine().live_set();
  }
  Result<void> restore(const replica::RowSource& stored, raft::Index index) override;
  void on_leadership(const replica::Leadership& now) override { queue_.on_leadership(now); }
  void on_rest() override {
    guard([this] { machine().on_rest(); });
  }

  /// Forgets the state, and counts as failed from now on. Returns the ledger, which may be null.
  std::shared_ptr<broker::Ledger> discard();

  /// Sets the type from the catalogue. A stream never changes back to a queue.
  void declare(metadata::QueueType type);
  /// While the replica is held back, a leader does not serve the queue from it (see
  /// queue_repair.h).
  void hold_back(bool held) { held_back_ = held; }
  bool is_held_back() const { return held_back_; }
  /// Requires: the queue is not a stream.
  broker::QueueMachine& queue() { return queue_; }
  bool is_stream() const { return stream_ != nullptr; }
  /// Requires: the queue is a stream. The call sets the type as declare() does.
  std::shared_ptr<const broker::StreamIndex> stream();
  /// Requires: is_stream().
  broker::StreamMachine& stream_machine() { return *stream_; }

  std::uint64_t messages() const {
    return stream_ ? stream_->index()->messages() : queue_.messages();
  }
  broker::QueueSize size() const;
  /// See broker::QueueMachine. The ledger of a stream has no messages.
  std::shared_ptr<broker::Ledger> ledger() const { return queue_.ledger(); }
  /// Frees a bounded number of the message bodies that were cached while this replica led. Returns
  /// false if there are none.
  bool cool_down();

  /// The digest of what is applied. Requires: not unfinished(). It means nothing if the machine has
  /// failed by the end of the call.
  std::uint64_t digest();
  /// The digests at the last indexes that were multiples of kMarkEvery, the newer one first.
  static constexpr std::array<raft::Index, 2> kMarkEvery{256, 16'384};
  std::array<StateDigest, 2> marks() const {
    return marks_ ? *marks_ : std::array<StateDigest, 2>{};
  }
  /// The progress of ContentComparison. A snapshot or a logged backlog makes it start again.
  struct Comparison {
    ContentCursor equal_to;  ///< the messages up to this entry equal those of the other copies
    bool is_begun{false};
    bool is_stalled{false};  ///< the next entry has differed, or a copy has lacked it
  };
  Comparison& comparison() { return comparison_; }
  /// Takes the copy out of CopyChanges::uncompared until its next record or snapshot.
  void mark_all_compared();

 private:
  void on_failed() const override { owner_.on_fault(queue_.uid()); }
  void become_stream();
  void apply_record(const replica::Command& command);
  Result<void> restore_state(const replica::RowSource& stored, raft::Index index);
  std::uint64_t compute_digest();
  void note_change();
  void mark(const replica::Command& applied);
  replica::StateMachine& machine() {
    return stream_ ? static_cast<replica::StateMachine&>(*stream_) : queue_;
  }
  const replica::StateMachine& machine() const {
    return stream_ ? static_cast<const replica::StateMachine&>(*stream_) : queue_;
  }

  broker::CopyOwner& owner_;
  broker::QueueMachine queue_;
  std::unique_ptr<broker::StreamMachine> stream_;
  std::unique_ptr<std::array<StateDigest, 2>>
      marks_;  ///< allocated on first use, to keep idle replicas small
  CopyChanges* const changes_;
  std::uint64_t rested_digest_{0};  ///< spares an idle replica from loading its ledger; 0 = unknown
  Comparison comparison_;
  /// The answer to the live() that follows a checkpoint, which must not fail once rows are written.
  mutable std::unique_ptr<std::vector<raft::Index>> checkpointed_live_;
  bool is_uncompared_{false};  ///< the uid is in CopyChanges::uncompared
  bool held_back_{false};
  bool has_queue_head_{false};  ///< among the stored rows
};

/// Takes the arguments of CopyMachine's constructor.
using CopyFactory = std::function<std::unique_ptr<CopyMachine>(
    metadata::QueueUid, const broker::QueueOptions&, broker::MemoryBudget&, broker::CopyOwner&,
    CopyChanges*)>;

/// The machine of a queue's copy on this node, if it stands at the applied index. The result is
/// null without a copy, after a fault, and during a replay.
CopyMachine* sound_copy(replica::ReplicaNode& replica, metadata::QueueUid uid);

}  // namespace warren::queue_logs
