#pragma once
// The fault tolerance of a cluster with a witness, and the advice to add one. Pure.

#include <functional>
#include <string>
#include <vector>

#include "cluster/membership/rules.h"
#include "cluster/membership/standing.h"
#include "cluster/metadata/witness.h"
#include "cluster/raft/config.h"

namespace warren::membership {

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
