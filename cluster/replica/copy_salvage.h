#pragma once
// The last resort for a group that elects no leader because its newest copies are closed as
// damaged. One copy survives. The others give up their logs and are refilled from it. Pure.

#include <cstddef>
#include <span>
#include <vector>

#include "base/result.h"
#include "cluster/raft/types.h"
#include "storage/api/store.h"

namespace warren::replica {

class CopyRepair;

/// What remains of one copy.
struct CopyRemains {
  raft::LogEnd end;
  raft::Index promised{0};         ///< the last index that the copy has ever acknowledged
  std::vector<raft::Index> holes;  ///< the unreadable entries that keep it closed, ascending
  bool has_checkpoint{true};
  bool is_closed{false};
  bool may_recover{false};  ///< It knows a leader, or its own repair has not yet failed.

  bool operator==(const CopyRemains&) const = default;
};

struct SalvagePlan {
  std::size_t survivor{0};  ///< the position among the copies
  /// The number of entries behind the survivor's end that only the other copies had.
  raft::Index lost_tail{0};
};

/// Chooses the newest copy that has a checkpoint; among equals, the one with the fewest holes.
/// Errors: not_found (no copy is closed), unavailable (a copy may still recover), corruption (no
/// copy has a checkpoint).
Result<SalvagePlan> plan_salvage(std::span<const CopyRemains> copies);

/// One node's part of a salvage.
class CopySalvage {
 public:
  explicit CopySalvage(CopyRepair& repair) : repair_(repair) {}

  CopyRemains remains(storage::GroupUid uid) const;
  /// Discards this node's log, and lets the node vote for a log that ends at `survivor_end`. The
  /// copy is closed until that is durable. Errors: conflict if the copy is no longer as `agreed`.
  Result<void> give_up(storage::GroupUid uid, const CopyRemains& agreed, raft::LogEnd survivor_end);

 private:
  CopyRepair& repair_;
};

}  // namespace warren::replica
