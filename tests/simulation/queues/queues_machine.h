#pragma once
// A queue's copy as shipped, and the oracle that reads along.

#include "base/log.h"
#include "cluster/replica/state_machine.h"
#include "node/queues/logs/copy_machine.h"
#include "tests/simulation/queues/queue_truth.h"

#include <functional>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

namespace warren::simulation {

class WatchedMachine final : public replica::StateMachine {
 public:
  struct Damage {
    std::function<bool()> has_flipped_bits;              ///< the host's disc
    std::function<bool(std::string_view record)> drops;  ///< the copy does not carry this record out
  };
  /// `truth` is null for the queues of QueueKinds. `rests` counts the calls of on_rest.
  /// Requires: `machine` is a queue_logs::CopyMachine.
  WatchedMachine(std::unique_ptr<replica::StateMachine> machine, std::uint64_t uid, std::shared_ptr<QueueTruth> truth,
                 Logger& log, std::uint64_t& rests, Damage damage)
      : machine_(std::move(machine)), uid_(uid), truth_(std::move(truth)), log_(log), rests_(rests), damage_(std::move(damage)) {}

  bool followers_wait() const override { return machine_->followers_wait(); }
  bool is_read_on(raft::NodeId node) const override { return machine_->is_read_on(node); }
  void apply(const replica::Command& command) override {
    const raft::Slice whole = command.body.joined();
    if (truth_ && !machine_->unfinished()) truth_->applied(command.index, whole.bytes);  // else it comes again
    if (machine_->unfinished() || !damage_.drops(whole.bytes)) machine_->apply(command);
  }
  bool takes_tails() const override { return machine_->takes_tails(); }
  bool unfinished() const override { return machine_->unfinished(); }
  void checkpoint(replica::RowSink& rows) override { machine_->checkpoint(rows); }
  std::vector<raft::Index> live() const override { return machine_->live(); }
  raft::Index live_from() const override { return machine_->live_from(); }
  std::shared_ptr<const IndexSet> live_set() const override { return machine_->live_set(); }
  bool passes(const raft::Slice& entry) const override { return machine_->passes(entry); }
  void on_rest() override {
    ++rests_;
    machine_->on_rest();
  }
  Result<void> restore(const replica::RowSource& rows, raft::Index index) override {
    auto restored = machine_->restore(rows, index);
    // The node may hide this failure, when it rebuilds the copy from the others.
    if (!restored && !truth_ && restored.error().code == Errc::corruption && !damage_.has_flipped_bits())
      throw Violation{"checkpoint-restores", fmt::format("q{}: {}", uid_, restored.error().text)};
    return restored;
  }
  Result<void> check(const replica::RowSource& rows, raft::Index index) const override {
    return machine_->check(rows, index);
  }
  void on_leadership(const replica::Leadership& now) override {
    if (truth_ && now.effective) truth_->led();
    machine_->on_leadership(now);
  }
  void on_members(const raft::Config& config) override {
    std::string members;
    for (const raft::NodeId id : config.members()) members += fmt::format(" n{}{}", id.value, config.is_voter(id) ? "" : "?");
    log_.info(LogArea::raft, "members of q{}:{}", uid_, members);
    machine_->on_members(config);
  }

  queue_logs::CopyMachine& copy() { return static_cast<queue_logs::CopyMachine&>(*machine_); }
  broker::QueueMachine& queue() { return copy().queue(); }

 private:
  std::unique_ptr<replica::StateMachine> machine_;
  const std::uint64_t uid_;
  const std::shared_ptr<QueueTruth> truth_;
  Logger& log_;
  std::uint64_t& rests_;
  const Damage damage_;
};

}  // namespace warren::simulation
