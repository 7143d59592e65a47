#pragma once
// One of two disc nodes is lost, and the other goes on with everything. Nothing that was confirmed
// is lost by it: of two voters both have it. The cluster keeps its members and gets a new id, which
// tells the other, when it is back, that it went on; and keeps the two apart for good if both did.
// Pure.

#include <string>

#include "cluster/membership/duties.h"
#include "cluster/membership/operations.h"

namespace warren::membership {

/// May this node go on without the other one? The other.
/// Errors: conflict, with the reason.
Result<metadata::MemberDef> may_go_on_alone(const LocalState& self, const std::string& self_name,
                                            const metadata::Catalogue& catalogue,
                                            const Counted& counted);

/// The state of the one that goes on.
LocalState gone_on(LocalState self, std::string cluster_id);

/// The cluster of `other` is ours: it went on while this node was away, and still lists it. Nothing
/// when this node went on, too.
bool went_on_with_us(const LocalState& self, const NodeView& other);

/// Among these answers is one that went on with us: from now on this node belongs there, with all
/// it has. Or one that went on without us, as we did without it: that is said.
void follow_survivor(OperationsEnv& env, const std::vector<PeerAnswer>& answers);

/// Both went on alone, each without the other.
bool both_went_on(const LocalState& self, const NodeView& other);
/// The text of that, with what to do.
Error two_histories(const std::string& self_name, const std::string& other);

}  // namespace warren::membership
