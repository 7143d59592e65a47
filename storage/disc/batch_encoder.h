#pragma once
// Converts the operations of a batch into RocksDB operations. A tail that several log entries have
// in common is stored once. Owner: DiscStore, for one write.

#include <rocksdb/db.h>
#include <rocksdb/write_batch.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "storage/api/store.h"

namespace warren::storage {

class BatchEncoder {
 public:
  /// `share`: whether bodies may be shared. Requires: `batch` outlives this object.
  BatchEncoder(const WriteBatch& batch, bool share);

  /// The approximate size of the keys and values that write_to() adds.
  std::size_t bytes() const { return bytes_; }
  /// Numbers the bodies from `first_body` on, and adds more rows than it has bodies.
  void write_to(rocksdb::WriteBatch& out, const std::vector<rocksdb::ColumnFamilyHandle*>& families,
                std::uint64_t first_body);

 private:
  struct Body {
    std::string users;  ///< the keys of the entries that use the body
    std::size_t count{0};
    std::uint64_t number{0};  ///< 0 until its row is written
  };
  /// Tails are the same body when they are the same bytes in memory.
  using Identity = std::pair<std::uintptr_t, std::size_t>;

  static Identity identity_of(const WriteBatch::Op& op);
  Body* body_of(const WriteBatch::Op& op);

  const WriteBatch& batch_;
  std::map<Identity, Body> bodies_;
  std::size_t bytes_;
};

}  // namespace warren::storage
