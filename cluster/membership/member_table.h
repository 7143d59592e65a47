#pragma once
// Fills the standings of one node from its failure detector, its rollback guard, its health monitor
// and its catalogue. Pure. Owner: the metadata group.

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/clock.h"
#include "cluster/membership/standing.h"
#include "cluster/raft/config.h"

namespace warren::metadata {
class Catalogue;
}
namespace warren::replica {
class ReplicaNode;
}

namespace warren::membership {

/// Adds to `standing` what the failure detector and the rollback guard of `self` know about `node`.
Standing observed_standing(const replica::ReplicaNode& replica, raft::NodeId self,
                           raft::NodeId node, Standing standing = {});

struct FailedCopy {
  std::uint64_t queue{0};
  raft::NodeId node;
  bool is_closed{false};  ///< by damage; any other failed copy still votes
};
/// Lists the copies of a queue that are out of service, or those of all queues for 0, by queue.
using FailedCopies = std::function<std::vector<FailedCopy>(std::uint64_t queue)>;

class MemberTable {
 public:
  struct Links {
    raft::NodeId self;
    const Clock& clock;
    const replica::ReplicaNode& replica;
    std::function<const metadata::Catalogue&()> catalogue;
    /// Gives the reasons that come from connections, briefs, alarms and maintenance mode. It may
    /// be empty.
    Standings::Source reported;
    Millis replace_after_ms{0};    ///< for Reason::long_absent; 0 means never
    FailedCopies failed_copies{};  ///< may be empty
  };

  explicit MemberTable(Links links);
  MemberTable(const MemberTable&) = delete;
  MemberTable& operator=(const MemberTable&) = delete;

  const Standings& standings() const { return standings_; }
  /// The standings of the members as holders of one queue's copies. Every decision on whether a
  /// copy counts reads these, usually through survival().
  Standings copy_standings(std::uint64_t queue) const { return copy_standings(queue, standings_); }
  /// The same on the basis of `members` instead of standings().
  Standings copy_standings(std::uint64_t queue, const Standings& members) const;
  /// The queues for which copy_standings() differs from standings(), in ascending order.
  std::vector<std::uint64_t> queues_with_failed_copies() const;
  bool is_down_for(raft::NodeId node, Millis length) const;
  raft::NodeId self() const { return links_.self; }
  const metadata::Catalogue& catalogue() const { return links_.catalogue(); }
  const replica::ReplicaNode& replica() const { return links_.replica; }
  /// The membership of the metadata group; empty while this node has no such group.
  raft::Config metadata_config() const;
  std::string name(raft::NodeId node) const;
  /// A clause with the member's name and the reason, and with the evidence for a hung disc.
  std::string describe(raft::NodeId node, Reason reason) const;

 private:
  Standing observe(raft::NodeId node) const;
  Standing facts_of(raft::NodeId node) const;
  void compare_members() const;

  const Links links_;
  const Standings standings_;
  /// These result from a comparison of all members, which is repeated at most every 20 ms.
  mutable std::vector<raft::NodeId> hung_, link_ends_;
  mutable Millis compare_at_{0};
};

}  // namespace warren::membership
