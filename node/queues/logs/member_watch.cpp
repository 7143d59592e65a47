#include "node/queues/logs/member_watch.h"

#include <algorithm>
#include <utility>

namespace warren::queue_logs {

/// Policies and long absences change which replicas are wanted, and a member that responds again
/// can take a replica. Whether a stopping member's votes are needed depends on which other members
/// are silent or stop. A member in maintenance keeps its votes when another falls silent, because
/// its disc still counts.
bool MemberWatch::update(const GroupsOwner& owner, const membership::Standings& standings,
                         raft::NodeId self) {
  Members now;
  now.policy_epoch = owner.policy_epoch();
  for (const auto& [id, member] : owner.catalogue().members()) {
    const raft::NodeId node(id);
    const membership::Standing standing = standings.of(node);
    if (standing.has(membership::Reason::stopping)) now.stopping.insert(id);
    if (node == self) continue;
    if (!standing.can(membership::Ability::vote_on_queues)) now.silent.insert(id);
    if (standing.has(membership::Reason::long_absent)) now.lost.insert(id);
  }
  const bool some_answer_again = !std::ranges::includes(now.silent, seen_.silent);
  const bool votes_may_be_needed = !now.stopping.empty() &&
                                   now.stopping.size() + now.silent.size() > 1 &&
                                   (now.stopping != seen_.stopping || now.silent != seen_.silent);
  const bool same_copies = now.lost == seen_.lost && now.policy_epoch == seen_.policy_epoch;
  seen_ = std::move(now);
  return !same_copies || some_answer_again || votes_may_be_needed;
}

}  // namespace warren::queue_logs
