#pragma once
// Puts the long bodies of one write into a growing table, ahead of the batch with their entries.
// Owner: DiscStore, for one write.

#include <rocksdb/write_batch.h>

#include <cstddef>
#include <span>
#include <vector>

#include "base/result.h"
#include "storage/disc/batch_encoder.h"
#include "storage/disc/growing/grown_body.h"

namespace warren::storage {

struct OpenDatabase;

/// The bodies count as live for as long as this object exists, so it must outlive the write of the
/// entries. Bodies that a crash leaves without entries are dropped like other dead ones.
class LongBodyWrite {
 public:
  /// A large body is cut into pieces of this size, because a compaction copies each row.
  static constexpr std::size_t kPieceBytes = 1U << 20;

  explicit LongBodyWrite(OpenDatabase& open) : open_(open) {}
  ~LongBodyWrite();
  LongBodyWrite(const LongBodyWrite&) = delete;
  LongBodyWrite& operator=(const LongBodyWrite&) = delete;

  /// Makes the bodies durable, and records their numbers in them. A failure breaks the store.
  Result<void> write(std::span<BatchEncoder::Body* const> bodies);
  /// The approximate size of the rows that add_places() adds.
  std::size_t place_bytes() const;
  void add_places(rocksdb::WriteBatch& out) const;

 private:
  OpenDatabase& open_;
  std::vector<GrownBody> places_;
};

}  // namespace warren::storage
