#pragma once
// The record of which data nodes are in sync, in a cluster of two disc nodes and a witness. The
// record is part of the list of members, and these functions are the rules for changing it. Pure.

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "base/result.h"
#include "cluster/metadata/types.h"

namespace warren::metadata {

inline constexpr const char* kWitnessFlag = "witness";
/// The token of a data node that the other one has not checked yet. No node proposes this token.
inline constexpr std::uint64_t kUncheckedToken = 1;

using Members = std::map<std::uint64_t, MemberDef>;
using DataPair = std::pair<std::uint64_t, std::uint64_t>;

/// Records a data node as out of sync, or as in sync again. Requires: the feature flag `witness`.
struct MarkMember {
  std::uint64_t member{0};
  std::uint64_t by{0};  ///< the other data node, which proposes the command
  /// With `out`, a number that `by` has never used. Without, the token that the record must have.
  std::uint64_t token{0};
  bool out{true};
};

/// The two data nodes, when the members are exactly two disc nodes, a witness, and any RAM nodes.
std::optional<DataPair> witnessed_pair(const Members& members);

/// The member as the command leaves it. Errors: conflict, when the record does not allow the
/// change.
Result<MemberDef> marked(const Members& members, const MarkMember& command);

/// The members whose marks change because the list has changed; `before` is the former pair.
/// Both nodes of a new pair are out until each has checked the other.
std::vector<MemberDef> marks_after_change(const Members& members,
                                          const std::optional<DataPair>& before);

}  // namespace warren::metadata
