#pragma once
// The verdicts on fault tolerance: how many nodes may fail, and whether a member or a copy may go.
// Each applies survival() to one node's table, and changes nothing. Pure.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "cluster/membership/member_table.h"
#include "cluster/membership/queue_losses.h"
#include "cluster/membership/rules.h"
#include "cluster/metadata/types.h"

namespace warren::membership {

/// How many more voters the metadata can lose. `standings` are the table's, perhaps corrected by
/// the answers that the members have just given.
CanLose metadata_can_lose(const MemberTable& table, const Standings& standings);
/// How many more nodes each of the queues that this node leads can lose.
QueueLosses led_queues(const MemberTable& table);
/// The number of queues led by this node that survive the failure of all these nodes.
std::size_t led_queues_surviving(const MemberTable& table, const std::vector<raft::NodeId>& nodes);
/// The reason why a voter that answers cannot be counted on; nothing for any other member.
std::optional<Reason> why_uncounted(Standing standing);
/// A clause for each of these members that runs but cannot be counted on, with its reason.
std::vector<std::string> uncounted_members(const MemberTable& table, const Standings& standings,
                                           const std::vector<raft::NodeId>& among);

/// Explains why the metadata or a queue would lose its majority if this node failed; empty if none
/// would.
std::string quorum_critical_text(const MemberTable& table);
/// The same for a node that leaves in order to join again. Members that lost entries count here, or
/// two of them would wait for each other.
std::string rejoin_critical_text(const MemberTable& table);
struct QuorumVerdict {
  std::string text;  ///< empty if this node is not critical
  std::vector<const metadata::QueueDef*> queues;
};
/// The health check's verdict, which names the queues. It also counts the only copy of a quorum
/// queue or a stream, which quorum_critical_text() leaves out because no wait would help.
QuorumVerdict quorum_critical_verdict(const MemberTable& table);

/// Explains why a queue would go out of service without this node, because its other copies have
/// failed; empty if none would. Handing votes over does not help such a queue.
std::string last_sound_copy_text(const MemberTable& table);

/// Checks that enough disc nodes can vote to agree on a change. Errors: unavailable; the text ends
/// with `way_out`.
Result<void> majority_runs(const MemberTable& table, const std::string& way_out);
/// Checks that a member may go for good. It may not if a group has a majority only with it.
/// Errors: unavailable, with advice.
Result<void> may_go(const MemberTable& table, std::uint64_t member);
/// The same check for the member's copy of one queue.
Result<void> may_lose_copy(const MemberTable& table, const metadata::QueueDef& queue,
                           std::uint64_t member);
/// Checks that every queue with a copy here can go on without this node. Errors: unavailable.
Result<void> queues_go_on(const MemberTable& table);

}  // namespace warren::membership
