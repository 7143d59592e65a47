#pragma once
// Chooses the disc nodes that vote on the metadata. In most clusters all of them do. In a large
// cluster, or one with zones of different sizes, the others are learners that stand by. Pure.

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>

#include "base/result.h"
#include "cluster/membership/votes.h"
#include "cluster/metadata/catalogue.h"
#include "cluster/raft/config.h"

namespace warren::membership {

inline constexpr std::size_t kMostMetadataVoters = 7;

/// Whether some disc nodes get no vote. That is so if there are more than seven, or if the cluster
/// survives the loss of any zone only with fewer voters.
bool limits_voters(const std::map<std::uint64_t, metadata::MemberDef>& members);

/// The same for the members of a catalogue.
bool limits_voters(const metadata::Catalogue& catalogue);

/// Whether the metadata group can take one more node. Errors: exhausted.
Result<void> has_room_for_member(const metadata::Catalogue& catalogue);

/// The next membership of the metadata group. Unless limits_voters() holds, it is the result
/// of next_step(), and one of an even number of voters loses its vote if `is_lost` holds for it.
/// Otherwise the votes are spread evenly over the zones, and a node that
/// stands by replaces a voter that stops or for which `is_lost` holds. The new voter gets its vote
/// before the old one loses its own.
std::optional<raft::Config> next_metadata_step(
    const std::map<std::uint64_t, metadata::MemberDef>& members, const raft::Config& current,
    raft::NodeId self, const Look& look, const std::function<bool(raft::NodeId)>& is_lost);

}  // namespace warren::membership
