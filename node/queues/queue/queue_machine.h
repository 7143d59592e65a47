#pragma once
// The state machine of a replicated queue on each member of its group: a ledger that applies the
// committed records. While this member leads, the queue is served from the same ledger. Owner: the
// group's ReplicaNode.

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/lazy_container.h"
#include "cluster/replica/state_machine.h"
#include "node/queues/queue/large_records.h"
#include "node/queues/queue/ledger.h"

namespace warren::broker {

/// The owner of a node's replicas, which receives their events.
class CopyOwner {
 public:
  virtual ~CopyOwner() = default;
  virtual void on_leadership(metadata::QueueUid uid, const replica::Leadership& now) = 0;
  /// A record cannot be read: the node has to stop.
  virtual void on_unreadable(const Error& error) = 0;
  /// A fault has stopped the copy's state machine. The call may come from within any call of it.
  virtual void on_fault(metadata::QueueUid) {}
  /// A record from another leader has arrived, so the queue that was served from the replica must
  /// be recreated.
  virtual void on_overruled(metadata::QueueUid uid) = 0;
  /// The budget within which a long record is applied. Without one, it is applied at once.
  virtual TurnBudget* turn_budget() { return nullptr; }
  /// The copy has applied a record or a snapshot.
  virtual void on_applied(metadata::QueueUid) {}
  /// A stream has dropped its oldest references to make room. See StreamMachine::Dropped.
  virtual void on_references_dropped(metadata::QueueUid, std::string_view, std::size_t) {}
};

/// Invariants: as replica::StateMachine.
class QueueMachine final : public replica::StateMachine {
 public:
  /// All references outlive the machine. `options` and `budget` are used while a former leader's
  /// cached bodies are freed.
  QueueMachine(metadata::QueueUid uid, const QueueOptions& options, MemoryBudget& budget,
               CopyOwner& owner)
      : uid_(uid), options_(options), budget_(budget), owner_(owner) {}

  const QueueOptions& options() const { return options_; }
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

  /// Returns the ledger for the queue of the leader of `term`, whose log ends at `last`. From now
  /// on only that queue's records are expected.
  std::shared_ptr<Ledger> lead(raft::Term term, raft::Index last);
  /// The ledger, which can be freed in steps after the replica is removed, once no other owner
  /// holds it. Null if there is none.
  std::shared_ptr<Ledger> ledger() const { return ledger_; }
  /// Forgets the state after a fault, without touching it. Returns the ledger, which may be null.
  std::shared_ptr<Ledger> discard();
  /// Frees a bounded number of the bodies that were cached while leading. Returns false if there
  /// are none.
  bool cool_down() { return ledger_ && ledger_->cool_down(); }

  metadata::QueueUid uid() const { return uid_; }
  /// The whole applied state, as the rows of one checkpoint.
  std::vector<std::pair<std::string, std::string>> all_rows() { return awake().all_rows(); }
  std::uint64_t messages() const { return ledger_ ? ledger_->recorded().tally.count : 0; }
  /// A position above that of every applied message.
  Position next_position() { return awake().recorded().next; }

 private:
  void overrule();
  Ledger& awake();

  const metadata::QueueUid uid_;
  const QueueOptions& options_;
  MemoryBudget& budget_;
  CopyOwner& owner_;
  /// Null while the replica is idle, since `rows_` is ten times smaller.
  std::shared_ptr<Ledger> ledger_;
  LazyContainer<std::vector<std::pair<std::string, std::string>>>
      rows_;  ///< the state while the replica is idle; empty before the first record
  LargeRecords large_;
  raft::Term led_term_{0};
  raft::Index led_from_{0};
};

}  // namespace warren::broker
