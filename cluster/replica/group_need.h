#pragma once
// Decides which work a paced group needs, from its core and from the state of its members' nodes.
// Pure.

#include "cluster/raft/core.h"
#include "cluster/replica/group.h"
#include "cluster/replica/liveness.h"
#include "cluster/replica/pacing/pacing.h"

namespace warren::replica {

struct Need {
  Work work{Work::none};
  /// The earliest time for the work. Without work it is the time of the next check, and kNever
  /// means that the group is at rest.
  Millis at{kNever};
  /// The leader's node is gone, and this member cannot campaign to replace it.
  bool forgets_leader{false};
};

Need need_of(const Group& group, const PeerTable& peers, const raft::Options& options, Millis now);

/// Whether `one` comes before `other` in the order of succession. All nodes compute the same order,
/// and each group has another, which spreads the leaders.
bool succeeds_before(storage::GroupUid uid, raft::NodeId one, raft::NodeId other);
/// How long this member leaves the succession to the voters before it.
Millis succession_delay(const Group& group, const PeerTable& peers);

/// Whether the nodes of a majority of the voters are present.
bool has_present_majority(const raft::Core& core, const PeerTable& peers);
/// Whether every present member that the leader's heartbeats go to has answered one that was sent
/// at `since` or later, and holds the log up to `index`.
bool members_have_answered(const raft::Core& leader, const PeerTable& peers,
                           const raft::Options& options, Millis since, raft::Index index);
/// A number that grows whenever a member acknowledges more entries.
raft::Index sum_of_matches(const raft::Core& leader);

}  // namespace warren::replica
