#pragma once
// The record of which data nodes are in sync, in a cluster with a witness. It is kept for each
// ordered pair of data nodes, and covers the queues whose only two copies are on these nodes. The
// record is part of the list of members, and these functions are the rules for changing it. Pure.

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/result.h"
#include "cluster/metadata/types.h"

namespace warren::metadata {

/// The token of a data node that the other one has not checked yet. No node proposes this token.
inline constexpr std::uint64_t kUncheckedToken = 1;

using Members = std::map<std::uint64_t, MemberDef>;

/// Records a data node as out of sync, or as in sync again.
struct MarkMember {
  std::uint64_t member{0};
  std::uint64_t by{0};  ///< the other data node, which proposes the command
  /// If `out` is true, a number that `by` has never used. Otherwise the token that the record must
  /// have.
  std::uint64_t token{0};
  bool out{true};
};

bool has_witness(const Members& members);
/// The data nodes in ascending order; none when the cluster has no witness.
std::vector<std::uint64_t> witnessed_nodes(const Members& members);
/// Whether the cluster has a witness and its data nodes are in exactly two zones. Only a queue with
/// one copy in each zone then survives the loss of either zone.
bool is_witnessed_pair_of_zones(const Members& members);

/// Returns the member as it is after the command. Errors: conflict, when the record does not allow
/// the change.
Result<MemberDef> marked(const Members& members, const MarkMember& command);

/// Returns the members whose marks change because the member list has changed. `before` is the
/// former result of witnessed_nodes(). Both nodes of a new pair are out of sync until each has
/// checked the other. When a data node has left, the same holds for all pairs, because more queues
/// then have just two copies.
std::vector<MemberDef> marks_after_change(const Members& members,
                                          const std::vector<std::uint64_t>& before);

}  // namespace warren::metadata
