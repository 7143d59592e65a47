#pragma once
// Finds the body that entries of several groups have in common after they were read from disc, so
// that a member which lags behind a fan-out gets it once, too.

#include <cstddef>
#include <memory>
#include <string_view>
#include <vector>

#include "cluster/raft/types.h"

namespace warren::replica {

/// Remembers the ends of the last large entries, and keeps none of them alive. Owner: the node.
class RecentTails {
 public:
  static constexpr std::size_t kLeastBytes = 16 << 10;  ///< smaller ones are not worth a search
  static constexpr std::size_t kMost = 64;              ///< beyond it the oldest is forgotten

  /// Returns the same value, with the tail of an earlier one if it ends with those bytes.
  /// Requires: `body` has no tail.
  raft::Slice share(raft::Slice body);

 private:
  struct Known {
    std::weak_ptr<const void> owner;
    std::string_view tail;
  };
  std::vector<Known> known_;  ///< the oldest first
};

}  // namespace warren::replica
