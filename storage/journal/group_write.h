#pragma once
// The batches that share one sync, and the store writes that carry them. Owner: ThreadCommitter,
// for one sync.

#include <cstddef>
#include <vector>

#include "base/result.h"
#include "storage/api/store.h"

namespace warren::storage {

/// The store passes over the bytes of a write five times, to copy and to checksum them. A large
/// group is therefore written in parts that stay in the processor's cache, and only the last part
/// is synced. A batch is never divided, so it still takes effect whole or not at all. The parts are
/// joined again for a store that would sync the long tails of each one.
class GroupWrite {
 public:
  /// Batches are joined up to this size. A single batch may be larger.
  static constexpr std::size_t kPartBytes = 256U << 10;

  void add(WriteBatch&& batch);
  /// The keys and values of all batches, added up.
  std::size_t bytes() const { return bytes_; }
  /// Writes the batches in order, and stops at the first failure. Errors: those of the store.
  Result<void> write_to(Store& store, Durability durability);
  void clear();

 private:
  std::vector<WriteBatch> full_parts_;
  WriteBatch last_part_;
  std::size_t bytes_{0};
  std::size_t long_tail_bytes_{0};
};

}  // namespace warren::storage
