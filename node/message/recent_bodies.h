#pragma once
// Keeps a large message in memory only once when several queues read it back from their logs.

#include <cstddef>
#include <cstdint>
#include <vector>

#include "base/block.h"

namespace warren::broker {

/// Remembers the blocks that were read last, and finds one by its content. Owner: the shard.
class RecentBodies {
 public:
  /// The records in `block` from `offset` on.
  struct Records {
    BlockRef block;
    std::uint32_t offset{0};
    std::size_t size{SIZE_MAX};  ///< by default, up to the end of the block
  };
  static constexpr std::size_t kLeastBytes = 16 << 10;  ///< smaller ones are not worth a search
  static constexpr std::size_t kMost = 256;             ///< beyond it the oldest is forgotten

  /// Returns equal records that are in memory already, or else `read` itself.
  Records share(Records read);
  /// Frees the blocks that nothing else uses.
  void sweep();
  std::size_t size() const { return known_.size(); }

 private:
  std::vector<Records> known_;  ///< the oldest first
};

}  // namespace warren::broker
