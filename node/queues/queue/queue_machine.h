#pragma once
// A queue with several copies, as each member of its group keeps it: a ledger that reads what the
// group agrees on. While this member leads, the queue is served from the same ledger. Owner: the
// group's ReplicaNode. Architecture §7.

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/lazy_container.h"
#include "cluster/replica/state_machine.h"
#include "node/queues/queue/large_records.h"
#include "node/queues/queue/ledger.h"

namespace warren::broker {

/// Who keeps the copies of a node, and hears of them.
class CopyOwner {
 public:
  virtual ~CopyOwner() = default;
  virtual void on_leadership(metadata::QueueUid uid, const replica::Leadership& now) = 0;
  /// A record cannot be read: the node has to stop.
  virtual void on_unreadable(const Error& error) = 0;
  /// The queue that was served from the copy has to be made anew: it had not the last word.
  virtual void on_overruled(metadata::QueueUid uid) = 0;
};

/// Invariants: as replica::StateMachine.
class QueueMachine final : public replica::StateMachine {
 public:
  /// All references outlive the machine. `options` and `budget` are for the moments in which a
  /// former leader's bodies go.
  QueueMachine(metadata::QueueUid uid, const QueueOptions& options, MemoryBudget& budget,
               CopyOwner& owner)
      : uid_(uid), options_(options), budget_(budget), owner_(owner) {}

  bool followers_wait() const override { return false; }
  void apply(const replica::Command& command) override;
  bool unfinished() const override { return ledger_ && ledger_->recorded().unfinished; }
  void checkpoint(replica::RowSink& rows) override;
  std::vector<raft::Index> live() const override {
    return large_.with_pieces(ledger_ ? ledger_->live_indexes() : std::vector<raft::Index>());
  }
  Result<void> restore(const replica::RowSource& rows, raft::Index index) override;
  void on_leadership(const replica::Leadership& now) override { owner_.on_leadership(uid_, now); }
  void on_rest() override;

  /// The ledger, for the queue of a leader in this term whose log ends at `last`: only what that
  /// queue appends comes now.
  std::shared_ptr<Ledger> lead(raft::Term term, raft::Index last);
  /// What is left when the copy goes: may be let go of in steps as soon as nobody else holds it.
  /// Null when that is nothing.
  std::shared_ptr<Ledger> ledger() const { return ledger_; }
  /// Gives up bodies that a former leader had, a bounded number of them. False when there are none.
  bool cool_down() { return ledger_ && ledger_->cool_down(); }

  /// Everything, as the rows of one checkpoint. They cover what is applied.
  std::vector<std::pair<std::string, std::string>> all_rows() { return awake().all_rows(); }
  std::uint64_t messages() const { return ledger_ ? ledger_->recorded().tally.count : 0; }
  /// Above every position in what is applied.
  Position next_position() { return awake().recorded().next; }

 private:
  void overrule();
  Ledger& awake();

  const metadata::QueueUid uid_;
  const QueueOptions& options_;
  MemoryBudget& budget_;
  CopyOwner& owner_;
  std::shared_ptr<Ledger> ledger_;  ///< null while the copy rests: a ledger takes ten times as much
  LazyContainer<std::vector<std::pair<std::string, std::string>>>
      rows_;  ///< then; none before the first record
  LargeRecords large_;
  raft::Term led_term_{0};
  raft::Index led_from_{0};
};

}  // namespace warren::broker
