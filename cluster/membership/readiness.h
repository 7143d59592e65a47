#pragma once
// Decides whether a load balancer should take the clients away from this node. That ends their
// sessions and cannot be undone, so it needs more than the loss of a vote does. Pure.

#include <optional>

#include "cluster/membership/member_table.h"

namespace warren::membership {

/// True while this node's disc counts as hung and the sync still waits. The standing alone is
/// cached, and outlasts the wait by a moment.
bool own_disc_hangs(const MemberTable& table);

/// Returns the reason for which this node should lose its clients. A hung disc counts only after a
/// long wait, and not while the discs of all other running nodes stall too.
std::optional<Reason> why_not_ready(const MemberTable& table);

}  // namespace warren::membership
