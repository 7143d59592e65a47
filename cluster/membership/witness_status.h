#pragma once
// The fault tolerance of a cluster with a witness, and the advice to add one. Pure.

#include <functional>
#include <string>
#include <vector>

#include "cluster/membership/rules.h"
#include "cluster/membership/standing.h"
#include "cluster/metadata/catalogue.h"
#include "cluster/metadata/witness.h"
#include "cluster/raft/config.h"

namespace warren::membership {

/// With two voters both are needed, so the failure of either node would stop the queue. Classic
/// queues and streams therefore have a single voter until they have three replicas; each replica
/// then becomes a voter as soon as it is up to date. In a quorum queue every replica votes, as
/// RabbitMQ's users expect.
bool has_one_vote(const metadata::QueueDef& def);
/// The same, but considering the cluster: with a witness, both of two replicas vote
/// (witness_failover.h).
bool has_one_vote(const metadata::QueueDef& def, const metadata::Catalogue& catalogue);

/// The nodes of which a queue needs a majority. While both data nodes of a witnessed pair are in
/// sync, the witness decides between them, and so counts like a third voter.
raft::Config deciding_nodes(const raft::Config& queue, const metadata::Members& members);

/// Adds the reasons that the list of members implies for `node` to those that `observed` gives.
Standing standing_in(const metadata::Members& members, raft::NodeId node,
                     const Standings::Source& observed);

/// Rewrites the result of can_lose(), which counted the witness as a disc node.
/// Requires: one of the members is a witness.
CanLose with_witness(CanLose counted, const std::vector<metadata::MemberDef>& members,
                     const std::function<bool(const metadata::MemberDef&)>& runs);

/// The advice for a cluster of exactly two disc nodes without a witness; "" for any other.
std::string witness_advice(const std::vector<metadata::MemberDef>& members);

}  // namespace warren::membership
