#include "storage/disc/runs/table_buffers.h"

#include <rocksdb/cache.h>
#include <rocksdb/memory_allocator.h>

namespace warren::storage {
namespace {

/// RocksDB does not tell its allocator for which iterator a buffer is meant.
thread_local std::vector<BlockRef>* tracked_buffers = nullptr;

/// RocksDB holds one reference to each buffer.
class TableBufferAllocator final : public rocksdb::MemoryAllocator {
 public:
  const char* Name() const override { return "TableBufferAllocator"; }

  void* Allocate(std::size_t size) override {
    BlockRef buffer = Block::make(size);
    if (tracked_buffers != nullptr) tracked_buffers->push_back(buffer);
    buffer->append(buffer->room());
    return buffer.detach()->data();
  }

  void Deallocate(void* data) override {
    const BlockRef buffer(Block::of_data(data), /*add_ref=*/false);
    if (tracked_buffers != nullptr) std::erase(*tracked_buffers, buffer);
  }
};

}  // namespace

std::shared_ptr<rocksdb::Cache> make_block_cache(std::size_t bytes) {
  rocksdb::LRUCacheOptions options;
  options.capacity = bytes;
  options.num_shard_bits = 2;
  options.memory_allocator = std::make_shared<TableBufferAllocator>();
  return rocksdb::NewLRUCache(options);
}

void TableBuffers::track(const std::function<void()>& move) {
  tracked_buffers = &buffers_;
  move();
  tracked_buffers = nullptr;
}

BlockRef TableBuffers::owner_of(std::string_view bytes) const {
  const std::less_equal<> is_ordered;
  for (const BlockRef& buffer : buffers_)
    if (is_ordered(buffer->data(), bytes.data()) &&
        is_ordered(bytes.data() + bytes.size(), buffer->data() + buffer->size()))
      return buffer;
  return nullptr;
}

}  // namespace warren::storage
