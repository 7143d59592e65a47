#include "cluster/membership/readiness.h"

#include "cluster/metadata/catalogue.h"
#include "cluster/replica/health/health_monitor.h"
#include "cluster/replica/replica_node.h"

namespace warren::membership {

namespace {

/// Returns 0 unless the sync has missed its deadline.
Millis wait_of_own_sync(const MemberTable& table) {
  for (const replica::Finding& finding : table.replica().health().findings())
    if (finding.node == table.self() && finding.is_hung) return finding.measured_ms;
  return 0;
}

bool all_other_discs_stall(const MemberTable& table, Millis waited_ms) {
  bool has_others = false;
  for (const auto& [id, member] : table.catalogue().members()) {
    const raft::NodeId node(id);
    if (node == table.self() || !member.holds_copies() ||
        !table.standings().can(node, Ability::answer))
      continue;
    if (!table.replica().health().shares_stall(node, waited_ms)) return false;
    has_others = true;
  }
  return has_others;
}

}  // namespace

bool own_disc_hangs(const MemberTable& table) {
  return !table.standings().can(table.self(), Ability::write) && wait_of_own_sync(table) != 0;
}

std::optional<Reason> why_not_ready(const MemberTable& table) {
  constexpr Millis kLongestSyncMs = 10'000;
  Standing own = table.standings().of(table.self());
  if (own.has(Reason::hung_disc)) {
    const Millis waited_ms = wait_of_own_sync(table);
    own.set(Reason::hung_disc,
            waited_ms >= kLongestSyncMs && !all_other_discs_stall(table, waited_ms));
  }
  return own.why_not(Ability::serve_clients);
}

}  // namespace warren::membership
