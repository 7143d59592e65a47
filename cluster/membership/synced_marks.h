#pragma once
// Remembers how many batches each member has reported as synced. A member that reports fewer after
// a restart has lost data that others rely on, regardless of who led in between. Pure. Owner: the
// node's loop.

#include <cstdint>
#include <map>
#include <vector>

namespace warren::membership {

class SyncedMarks {
 public:
  /// Records that a member has `batches` batches on disc. `life` identifies the member's process.
  /// Returns true the first time that a report reveals a loss.
  bool note(std::uint64_t member, std::int64_t life, std::uint64_t batches);
  /// The members that have lost synced batches.
  std::vector<std::uint64_t> lost() const;

 private:
  struct Mark {
    std::int64_t life{0}, former{0};
    std::uint64_t batches{0};
    bool lost{false};
  };
  std::map<std::uint64_t, Mark> marks_;
};

}  // namespace warren::membership
