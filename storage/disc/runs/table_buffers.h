#pragma once
// Makes RocksDB read and decompress the blocks of its tables into reference-counted Blocks, so that
// a value can outlive its iterator without a copy.

#include <cstddef>
#include <functional>
#include <memory>
#include <string_view>
#include <vector>

#include "base/block.h"

namespace rocksdb {
class Cache;
}

namespace warren::storage {

/// The tables that use this cache read into Blocks, also when they bypass it.
std::shared_ptr<rocksdb::Cache> make_block_cache(std::size_t bytes);

/// The buffers that one iterator has read and still uses. Owner: the iterator's thread.
class TableBuffers {
 public:
  /// Calls `move`, and notes the buffers that RocksDB allocates and frees during that call.
  void track(const std::function<void()>& move);
  /// Returns null if the bytes are elsewhere: in a write buffer, or in a block that was cached.
  BlockRef owner_of(std::string_view bytes) const;

 private:
  std::vector<BlockRef> buffers_;
};

}  // namespace warren::storage
