#pragma once
// The newest large message that several groups of this node replicate. Its entries stay in the log
// caches until the slowest running follower has them. Each group would otherwise read its own copy
// back from disc, all in one turn, and send it separately.

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "base/clock.h"
#include "cluster/replica/log_cache.h"
#include "storage/api/store.h"

namespace warren::replica {

/// Knows the message only by the addresses of its bytes, and keeps nothing alive itself.
/// Invariant: at most one message is held on a node, for at most kHoldMs. Owner: the node.
class HeldBody {
 public:
  static constexpr std::size_t kLeastBytes = std::size_t{4} << 20;
  static constexpr Millis kHoldMs = 60'000;

  /// Call this for the tail of each entry that a leader appends.
  void note(storage::GroupUid group, std::string_view tail, Millis now);
  /// Returns the index up to which `cache` may be evicted, which is at most `upto`. The slowest
  /// running follower has the entries up to `match`.
  raft::Index evictable(const LogCache& cache, raft::Index upto, raft::Index match,
                        Millis now) const;

 private:
  bool contains(std::string_view tail) const;

  std::uintptr_t begin_{0}, end_{0};
  storage::GroupUid first_group_{0};
  std::uint64_t groups_{0};  ///< that have appended the message
  Millis since_ms_{0};
};

}  // namespace warren::replica
