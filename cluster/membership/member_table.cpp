#include "cluster/membership/member_table.h"

#include <fmt/format.h>

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

#include "cluster/membership/majority.h"
#include "cluster/membership/witness_status.h"
#include "cluster/metadata/catalogue.h"
#include "cluster/replica/health/health_monitor.h"
#include "cluster/replica/health/link_stalls.h"
#include "cluster/replica/replica_node.h"
#include "cluster/replica/rollback_guard.h"

namespace warren::membership {

namespace {

/// On shared storage all discs miss the deadline together. The cluster then still works, slowly, so
/// its nodes keep their votes and their clients unless the wait becomes very long.
std::vector<raft::NodeId> hung_nodes(const MemberTable& table, std::vector<replica::Finding> late) {
  constexpr Millis kHopelessMs = 10'000;
  std::erase_if(late, [](const replica::Finding& finding) { return !finding.is_hung; });
  const auto is_shared = [&](Millis waited_ms) {
    const Standings stalled([&](raft::NodeId voter) {
      return Standing().set(Reason::hung_disc,
                            table.replica().health().shares_stall(voter, waited_ms) ||
                                std::ranges::count(late, voter, &replica::Finding::node) != 0);
    });
    const Survival quick = survival(table.metadata_config(), stalled, Ability::write);
    return quick.voters - quick.able >= quick.needed;
  };
  std::vector<raft::NodeId> hung;
  for (const replica::Finding& finding : late)
    if (finding.measured_ms >= kHopelessMs || !is_shared(finding.measured_ms))
      hung.push_back(finding.node);
  return hung;
}

/// Chooses members without which no broken link remains. `cut` lists, in ascending order, the
/// members that miss another one. Both ends of a link say so, and so one of them may stay. A
/// node at the end of a slow link chooses itself, so that either end may be restarted.
/// An end that is down is chosen first. That costs nothing more, and still holds when it returns.
std::vector<raft::NodeId> broken_link_ends(const MemberTable& table, std::vector<raft::NodeId> cut,
                                           const std::vector<replica::Finding>& findings) {
  if (!cut.empty()) cut.erase(cut.begin());
  const auto rank = [&table](raft::NodeId end) {
    return std::tuple(end != raft::kNoNode, table.replica().peers().suspected(end),
                      end == table.self(), end);
  };
  for (const replica::Finding& finding : findings)
    if (replica::LinkStalls::is_stall(finding))
      cut.push_back(std::ranges::max(finding.node, finding.peer, {}, rank));
  return cut;
}

}  // namespace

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

Standings MemberTable::copy_standings(std::uint64_t queue, const Standings& members) const {
  if (!links_.failed_copies || queue == 0) return members;
  std::vector<FailedCopy> failed = links_.failed_copies(queue);
  if (failed.empty()) return members;
  return Standings([members, failed = std::move(failed)](raft::NodeId node) {
    Standing standing = members.of(node);
    if (const auto copy = std::ranges::find(failed, node, &FailedCopy::node); copy != failed.end())
      standing.set(Reason::failed_copy).set(Reason::closed_copy, copy->is_closed);
    return standing;
  });
}

std::vector<std::uint64_t> MemberTable::queues_with_failed_copies() const {
  std::vector<std::uint64_t> queues;
  if (!links_.failed_copies) return queues;
  for (const FailedCopy& copy : links_.failed_copies(0))
    if (queues.empty() || queues.back() != copy.queue) queues.push_back(copy.queue);
  return queues;
}

bool MemberTable::is_down_for(raft::NodeId node, Millis length) const {
  return standings_.of(node).has(Reason::down) &&
         replica().peers().silent_for(node, length, links_.clock.steady_ms());
}

Standing MemberTable::facts_of(raft::NodeId node) const {
  return observed_standing(replica(), self(), node,
                           links_.reported ? links_.reported(node) : Standing());
}

Standing MemberTable::observe(raft::NodeId node) const {
  if (links_.clock.steady_ms() >= compare_at_) compare_members();
  Standing standing = facts_of(node);
  standing.set(Reason::hung_disc, std::ranges::count(hung_, node) != 0);
  standing.set(Reason::broken_link, std::ranges::count(link_ends_, node) != 0);
  standing.set(Reason::slow, replica().health().is_demoted(node));
  return standing.set(
      Reason::long_absent,
      standing.has(Reason::down) && links_.replace_after_ms != 0 &&
          replica().peers().silent_for(node, links_.replace_after_ms, links_.clock.steady_ms()));
}

void MemberTable::compare_members() const {
  constexpr Millis kEveryMs = 20;
  compare_at_ = links_.clock.steady_ms() + kEveryMs;
  const std::vector<replica::Finding> findings = replica().health().findings();
  hung_ = hung_nodes(*this, findings);
  std::vector<raft::NodeId> cut;
  for (const auto& [id, member] : catalogue().members())
    if (const Standing facts = facts_of(raft::NodeId(id));
        facts.has(Reason::cut) && facts.can(Ability::run) && !member.ram)
      cut.emplace_back(id);
  link_ends_ = broken_link_ends(*this, std::move(cut), findings);
}

raft::Config MemberTable::metadata_config() const {
  const raft::Core* core = replica().core(replica::kMetadataGroup);
  return core != nullptr ? core->config() : raft::Config{};
}

std::string MemberTable::name(raft::NodeId node) const {
  const auto* member = catalogue().find_member(node.value);
  return member != nullptr ? member->name : "a former node";
}

std::string MemberTable::describe(raft::NodeId node, Reason reason) const {
  std::string text = fmt::format("{} {}", name(node), reason_text(reason));
  if (reason == Reason::hung_disc)
    for (const replica::Finding& finding : replica().health().findings())
      if (finding.node == node && finding.is_hung) text += " (" + replica::evidence(finding) + ")";
  return text;
}

}  // namespace warren::membership
