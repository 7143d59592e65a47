#pragma once
// An anchor proves the identity of unreadable entries whose terms are unknown. It is a readable
// entry behind them: two logs that have the same term at one index are identical up to that index
// (Raft paper, 5.3).
//
// An EntryRequest names its anchor as the first index, with kAnchorBit set. The answer begins with
// that index and an entry that holds only the anchor's term, and all its other entries come from
// the log that has the anchor. Older versions answer that they have no entry at such an index.

#include "cluster/raft/types.h"

namespace warren::replica {

inline constexpr raft::Index kAnchorBit = raft::Index{1} << 63U;

constexpr bool is_anchor(raft::Index index) { return (index & kAnchorBit) != 0; }

}  // namespace warren::replica
