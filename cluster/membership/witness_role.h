#pragma once
// The membership rules for a witness: when it may join, and which node leads the metadata group. A
// witness votes in the metadata group and holds no queues. Pure.

#include <optional>
#include <string>
#include <vector>

#include "base/result.h"
#include "cluster/membership/rules.h"
#include "cluster/membership/votes.h"
#include "cluster/metadata/witness.h"

namespace warren::membership {

/// Checks that a witness is useful in a cluster with these members. A member called `name` is the
/// node that the witness replaces. Errors: conflict, with advice.
Result<void> may_be_witness(const std::string& name,
                            const std::vector<metadata::MemberDef>& members);

/// Checks, before the node changes anything, that it may join the cluster of `target` as that type.
Result<void> may_enter_as(NodeType type, const std::string& name, const NodeView& target);
/// Checks that a node of that type can find a cluster among the configured peers at its first
/// start.
Result<void> may_form_as(NodeType type, const std::string& name,
                         const std::vector<std::string>& peers);

/// Returns the voter to which `self`, the leader of the metadata group, should transfer the
/// leadership, if any. The leader should be a data node that is in sync, because the leader's side
/// continues when the two data nodes lose contact.
std::optional<raft::NodeId> better_metadata_leader(const metadata::Members& members,
                                                   const raft::Config& config, raft::NodeId self,
                                                   const Look& look);

}  // namespace warren::membership
