#pragma once
// Keeps the grants that this node has received, and computes the end of its lease. Pure.
// Owner: Leases.

#include <map>
#include <vector>

#include "cluster/metadata/leases/lease_frame.h"
#include "cluster/raft/config.h"

namespace warren::metadata {

class LeaseHolder {
 public:
  /// The length to request from a voter. It is 0 while this node is too far behind to use a grant,
  /// because the other nodes would have to wait for that grant to expire.
  Millis length_to_request(raft::NodeId voter, raft::Index applied) const;
  /// Requires: `reply` answers a request of this process.
  void on_reply(raft::NodeId voter, const LeaseFrame& reply, Millis now);
  /// Call after on_reply(), and whenever `applied` has grown. `config` is in force at `applied`.
  void update(const raft::Config& config, raft::Index applied, Millis now);

  /// Whether a majority of the voters has given grants that this node can use.
  bool has_majority(Millis now) const { return now < until_; }
  /// Whether the voters without such a grant are too few to commit a change.
  bool blocks_majority(const raft::Config& config, Millis now) const;

 private:
  struct Grant {
    Millis until;
    LogState log;
  };
  struct Voter {
    std::vector<Grant> grants;
    Millis usable_until{0};
    Millis round_trip_ms{0};
    raft::Index overdue{0};  ///< the commit index of the newest grant that has expired
  };

  Millis usable_until(raft::NodeId voter) const;
  Millis leader_grant_until(raft::Term term, raft::Index applied) const;

  std::map<raft::NodeId, Voter> voters_;
  Millis until_{0};
};

}  // namespace warren::metadata
