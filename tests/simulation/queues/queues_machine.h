#pragma once
// A queue's copy as shipped, and the oracle that reads along.

#include "node/queues/logs/copy_machine.h"
#include "tests/simulation/queues/queue_truth.h"

#include <functional>
#include <memory>
#include <string_view>
#include <utility>

namespace warren::simulation {

/// Passes everything on to the node, but lets a copy apply even short records in several steps.
class StepwiseOwner final : public broker::CopyOwner {
 public:
  explicit StepwiseOwner(broker::CopyOwner& node) : node_(node) {}

  void on_leadership(metadata::QueueUid uid, const replica::Leadership& now) override { node_.on_leadership(uid, now); }
  void on_unreadable(const Error& error) override { node_.on_unreadable(error); }
  void on_fault(metadata::QueueUid uid) override { node_.on_fault(uid); }
  void on_overruled(metadata::QueueUid uid) override { node_.on_overruled(uid); }
  void on_applied(metadata::QueueUid uid) override { node_.on_applied(uid); }
  void on_references_dropped(metadata::QueueUid uid, std::string_view numbers, std::size_t count) override {
    node_.on_references_dropped(uid, numbers, count);
  }
  TurnBudget* turn_budget() override {
    tiny_budget_.grant(1);
    return &tiny_budget_;
  }

 private:
  broker::CopyOwner& node_;
  TurnBudget tiny_budget_;
};

class WatchedMachine final : public queue_logs::CopyMachine {
 public:
  struct Watch {
    std::function<QueueTruth*()> truth;                  ///< gives null for a queue without one, as those of QueueKinds
    std::function<bool()> has_flipped_bits;              ///< the host's disc
    std::function<bool(std::string_view record)> drops;  ///< the copy does not carry this record out
    std::function<void(raft::Term)> leads;
    std::function<void()> rests;
  };
  WatchedMachine(metadata::QueueUid uid, const broker::QueueOptions& options, broker::MemoryBudget& budget,
                 std::unique_ptr<StepwiseOwner> owner, queue_logs::CopyChanges* changes, Watch watch)
      : CopyMachine(uid, options, budget, *owner, changes), uid_(uid), stepwise_(std::move(owner)), watch_(std::move(watch)) {}

  void apply(const replica::Command& command) override {
    if (unfinished()) return CopyMachine::apply(command);  // The same record comes again.
    const raft::Slice whole = command.body.joined();
    if (QueueTruth* truth = watch_.truth()) truth->applied(command.index, whole.bytes);
    if (!watch_.drops(whole.bytes)) CopyMachine::apply(command);
  }
  void on_rest() override {
    watch_.rests();
    CopyMachine::on_rest();
  }
  Result<void> restore(const replica::RowSource& rows, raft::Index index) override {
    auto restored = CopyMachine::restore(rows, index);
    // The node may hide this failure, when it rebuilds the copy from the others.
    if (!restored && !watch_.truth() && restored.error().code == Errc::corruption && !watch_.has_flipped_bits())
      throw Violation{"checkpoint-restores", fmt::format("q{}: {}", uid_, restored.error().text)};
    return restored;
  }
  void on_leadership(const replica::Leadership& now) override {
    if (now.effective) watch_.leads(now.term);
    CopyMachine::on_leadership(now);
  }

 private:
  const metadata::QueueUid uid_;
  const std::unique_ptr<StepwiseOwner> stepwise_;
  const Watch watch_;
};

}  // namespace warren::simulation
