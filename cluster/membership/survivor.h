#pragma once
// Lets one of two disc nodes continue alone after the other is lost. No confirmed message is lost,
// because with two voters both have stored it. The cluster keeps its members but gets a new id. The
// id tells the returning node that its peer continued, and keeps the two apart permanently if both
// continued alone. Pure.

#include <string>

#include "cluster/membership/duties.h"
#include "cluster/membership/operations.h"

namespace warren::membership {

/// Checks that this node may continue without the other disc node, and returns that other node.
/// Errors: conflict, with the reason.
Result<metadata::MemberDef> may_go_on_alone(const LocalState& self, const std::string& self_name,
                                            const metadata::Catalogue& catalogue,
                                            const Counted& counted);

/// Returns the local state that the surviving node continues with.
LocalState gone_on(LocalState self, std::string cluster_id);

/// Whether `other` continued this cluster while this node was away, and still lists this node as a
/// member. False if this node also continued alone.
bool went_on_with_us(const LocalState& self, const NodeView& other);

/// If an answer comes from a survivor that still lists this node, this node follows it and keeps
/// all its data. If both nodes continued alone, the conflict is reported.
void follow_survivor(OperationsEnv& env, const std::vector<PeerAnswer>& answers);

/// Whether both nodes continued alone, each without the other.
bool both_went_on(const LocalState& self, const NodeView& other);
/// The error for that case, with advice for the operator.
Error two_histories(const std::string& self_name, const std::string& other);

}  // namespace warren::membership
