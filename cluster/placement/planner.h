#pragma once
// Plans the moves of copies and leaders for a whole cluster. Its order is safety and zones, then
// free space, then load, then counts. Pure. Its time grows with the number of queues, so a node
// calls it on a background thread.

#include <set>
#include <vector>

#include "cluster/placement/plan.h"

namespace warren::placement {

struct PlanScope {
  /// The least important reason for which moves are planned.
  MoveReason up_to{MoveReason::leader_count};
  /// Earlier plans have begun to correct these imbalances, and this one completes their work.
  std::set<MoveReason> resumed{};
};

Plan make_plan(const Survey& survey, const PlanScope& scope = {});

/// Moves leaders until no node leads two more queues than another that could lead one of them.
/// The queues need only their uids, leaders, replicas and `has_fixed_leader`.
std::vector<Move> plan_even_leaders(const Survey& survey);

}  // namespace warren::placement
