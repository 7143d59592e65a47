#include "cluster/membership/member_table.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "cluster/membership/witness_status.h"
#include "cluster/metadata/catalogue.h"
#include "cluster/raft/quorum.h"
#include "cluster/replica/health/health_monitor.h"
#include "cluster/replica/replica_node.h"
#include "cluster/replica/rollback_guard.h"

namespace warren::membership {

Standing observed_standing(const replica::ReplicaNode& replica, raft::NodeId self,
                           raft::NodeId node, Standing standing) {
  const bool is_self = node == self;
  if (!is_self && !replica.peers().answers(node))
    standing.set(replica.peers().suspected(node) ? Reason::down : Reason::unheard);
  if (const auto* guard = replica::RollbackGuard::of(replica)) {
    const replica::VotePermit permit = guard->permit_of(node);
    standing.set(Reason::abstains_on_metadata, !permit.metadata)
        .set(Reason::abstains_on_queues, !permit.queues)
        .set(Reason::outdated, is_self ? guard->state() == replica::StoreHistory::State::outdated
                                       : guard->is_outdated(node));
  }
  return standing;
}

MemberTable::MemberTable(Links links)
    : links_(std::move(links)), standings_([this](raft::NodeId node) {
        return standing_in(catalogue().members(), node,
                           [this](raft::NodeId one) { return observe(one); });
      }) {}

Standing MemberTable::observe(raft::NodeId node) const {
  Standing standing = observed_standing(replica(), self(), node,
                                        links_.reported ? links_.reported(node) : Standing());
  standing.set(Reason::hung_disc, std::ranges::count(hung_nodes(), node) != 0);
  standing.set(Reason::slow, replica().health().is_demoted(node));
  return standing.set(
      Reason::long_absent,
      standing.has(Reason::down) && links_.replace_after_ms != 0 &&
          replica().peers().silent_for(node, links_.replace_after_ms, links_.clock.steady_ms()));
}

/// On shared storage all discs miss the deadline together. The cluster then still works, slowly, so
/// its nodes keep their votes and their clients unless the wait becomes very long.
const std::vector<raft::NodeId>& MemberTable::hung_nodes() const {
  constexpr Millis kHopelessMs = 10'000;
  const Millis now = links_.clock.steady_ms();
  if (std::exchange(hung_at_, now) == now) return hung_;
  hung_.clear();
  std::vector<replica::Finding> late = replica().health().findings();
  std::erase_if(late, [](const replica::Finding& finding) { return !finding.is_hung; });
  if (late.empty()) return hung_;
  const bool is_shared = raft::has_quorum(metadata_config(), [&](raft::NodeId voter) {
    return replica().health().has_stalled(voter) ||
           std::ranges::count(late, voter, &replica::Finding::node) != 0;
  });
  for (const replica::Finding& finding : late)
    if (!is_shared || finding.measured_ms >= kHopelessMs) hung_.push_back(finding.node);
  return hung_;
}

raft::Config MemberTable::metadata_config() const {
  const raft::Core* core = replica().core(replica::kMetadataGroup);
  return core != nullptr ? core->config() : raft::Config{};
}

std::string MemberTable::name(raft::NodeId node) const {
  const auto* member = catalogue().find_member(node.value);
  return member != nullptr ? member->name : "a former node";
}

std::string MemberTable::evidence(raft::NodeId node, Reason reason) const {
  if (reason != Reason::hung_disc && reason != Reason::slow) return {};
  std::vector<std::string> clauses;
  for (const replica::Finding& finding : replica().health().findings()) {
    if (finding.node != node && finding.peer != node) continue;
    if (finding.symptom != replica::Symptom::link)
      clauses.push_back(replica::evidence(finding));
    else if (reason == Reason::slow)
      clauses.push_back(fmt::format("on its link to {}, {}",
                                    name(finding.node == node ? finding.peer : finding.node),
                                    replica::evidence(finding)));
  }
  return fmt::format("{}", fmt::join(clauses, "; "));
}

std::string MemberTable::describe(raft::NodeId node, Reason reason) const {
  const std::string measured = evidence(node, reason);
  return fmt::format("{} {}{}", name(node), reason_text(reason),
                     measured.empty() ? "" : " (" + measured + ")");
}

}  // namespace warren::membership
