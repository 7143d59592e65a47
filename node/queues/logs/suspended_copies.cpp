#include "node/queues/logs/suspended_copies.h"

#include <utility>

#include "cluster/replica/machine_replay.h"
#include "node/queues/logs/led_log.h"
#include "node/queues/logs/queue_groups.h"

namespace warren::queue_logs {

/// A leader shares its ledger with the machine, so the machine's state is suspect after any fault.
/// Reading it from disc again lets a backup save the messages. A machine that has itself failed
/// would most likely fail in the same way, and therefore waits for the operator.
void SuspendedCopies::suspend(metadata::QueueUid uid) {
  const auto found = groups_.copies_.find(uid);
  if (found == groups_.copies_.end() || found->second.machine == nullptr) return;
  QueueGroups::Copy& copy = found->second;
  if (copy.log) copy.log->is_sealed = copy.log->out_of_step = true;
  const bool has_machine_failed = copy.machine->has_failed();
  // A ledger that is led refers to the leader's log, and is freed by its queue or at once.
  if (auto ledger = copy.machine->discard(); ledger.use_count() == 1 && !ledger->led())
    groups_.unneeded_.ledgers.push_back(std::move(ledger));
  if (!has_machine_failed) replica::MachineReplay::begin(*groups_.replica_, uid);
  groups_.changed_.insert(uid);
  groups_.links_.turns.want();
}

bool SuspendedCopies::resume(metadata::QueueUid uid) {
  const auto found = groups_.copies_.find(uid);
  if (found == groups_.copies_.end() || found->second.machine == nullptr) return true;
  replica::ReplicaNode& replica = *groups_.replica_;
  if (replica::MachineReplay::is_running(replica, uid)) return false;
  if (found->second.machine->has_failed() && replica::MachineReplay::begin(replica, uid))
    return false;
  groups_.changed_.insert(uid);
  groups_.links_.turns.want();
  return true;
}

/// The voter with the longest log is chosen, because it can take over soonest.
bool SuspendedCopies::pass_leadership(metadata::QueueUid uid,
                                      const std::function<bool(std::uint64_t)>& may_lead) {
  const raft::Core* const core = groups_.replica_->core(uid);
  if (core == nullptr || core->role() != raft::Role::leader) return true;  // Another is elected.
  if (core->transferee() != raft::kNoNode) return true;
  raft::NodeId heir = raft::kNoNode;
  raft::Index longest = 0;
  for (const raft::NodeId voter : core->config().voters) {
    const raft::Progress* const progress = core->progress(voter);
    if (voter == core->self() || progress == nullptr || !may_lead(voter.value) ||
        !groups_.links_.standings.can(voter, membership::Ability::lead))
      continue;
    // A failed machine sends no snapshot, so such a voter would never catch up.
    if (progress->state() == raft::Progress::State::snapshot) continue;
    if (heir != raft::kNoNode && progress->match() <= longest) continue;
    heir = voter;
    longest = progress->match();
  }
  return heir != raft::kNoNode && groups_.replica_->transfer(uid, heir).has_value();
}

}  // namespace warren::queue_logs
