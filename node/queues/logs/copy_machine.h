#pragma once
// A copy of a queue or a stream. The catalogue declares which of them it is. A node may open a
// group before its catalogue knows the queue; the stored state then names the kind, by the key of
// the checkpoint's head row and by the type tag of each record. Owner: the group's ReplicaNode.

#include <array>
#include <cstdint>
#include <memory>
#include <vector>

#include "cluster/metadata/types.h"
#include "cluster/replica/state_machine.h"
#include "node/queues/logs/state_digest.h"
#include "node/queues/queue/queue_machine.h"
#include "node/queues/stream/stream_machine.h"

namespace warren::queue_logs {

/// Invariant: a log holds records of one kind, from the first to the last.
/// A copy that knew no kind at a checkpoint has written the head row of an empty queue. A stream
/// ignores that row, and erases it with its next checkpoint.
class CopyMachine final : public replica::StateMachine {
 public:
  /// As broker::QueueMachine.
  CopyMachine(metadata::QueueUid uid, const broker::QueueOptions& options,
              broker::MemoryBudget& budget, broker::CopyOwner& owner)
      : owner_(owner), queue_(uid, options, budget, owner) {}

  bool followers_wait() const override { return false; }
  void apply(const replica::Command& command) override;
  bool unfinished() const override { return machine().unfinished(); }
  void checkpoint(replica::RowSink& rows) override;
  std::vector<raft::Index> live() const override { return machine().live(); }
  raft::Index live_from() const override { return machine().live_from(); }
  Result<void> restore(const replica::RowSource& rows, raft::Index index) override;
  void on_leadership(const replica::Leadership& now) override { queue_.on_leadership(now); }
  void on_rest() override { machine().on_rest(); }

  /// Tells the copy its type as the catalogue has it. A stream stays one for good.
  void declare(metadata::QueueType type);
  /// While it is held back, a leader serves no queue from this copy (queue_repair.h).
  void hold_back(bool held) { held_back_ = held; }
  bool is_held_back() const { return held_back_; }
  /// Requires: the queue is no stream.
  broker::QueueMachine& queue() { return queue_; }
  /// Requires: it is one.
  std::shared_ptr<const broker::StreamIndex> stream();

  std::uint64_t messages() const {
    return stream_ ? stream_->index()->messages() : queue_.messages();
  }
  /// As broker::QueueMachine; without messages when it is a stream.
  std::shared_ptr<broker::Ledger> ledger() const { return queue_.ledger(); }
  /// Gives up bodies that a former leader had, a bounded number of them. False when there are none.
  bool cool_down() { return !stream_ && queue_.cool_down(); }

  /// The digest of what is applied. Requires: not unfinished().
  std::uint64_t digest();
  /// The digests at the last indexes that were multiples of kMarkEvery, the newer one first.
  static constexpr std::array<raft::Index, 2> kMarkEvery{256, 16'384};
  std::array<StateDigest, 2> marks() const {
    return marks_ ? *marks_ : std::array<StateDigest, 2>{};
  }

 private:
  void become_stream();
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
      marks_;  ///< null before the first: idle copies are many
  bool held_back_{false};
  bool has_queue_head_{false};  ///< among the stored rows
};

}  // namespace warren::queue_logs
