#include "node/queues/stream/chunk_cache.h"

#include <algorithm>
#include <utility>

namespace warren::broker {

void ChunkCache::append(LogIndex entry, CachedChunk chunk) {
  new_bytes_ += chunk.block->capacity();
  budget_.add(chunk.block->capacity());
  used_ = true;
  new_.emplace_back(entry, std::move(chunk));
  while (new_bytes_ > limit() && new_.size() > 1) drop_oldest_new();
}

void ChunkCache::drop_oldest_new() {
  const std::size_t bytes = new_.front().second.block->capacity();
  new_bytes_ -= bytes;
  budget_.sub(bytes);
  new_.pop_front();
}

void ChunkCache::drop_new_through(LogIndex entry) {
  while (!new_.empty() && new_.front().first <= entry) drop_oldest_new();
}

void ChunkCache::read(LogIndex entry, CachedChunk chunk) {
  const std::size_t bytes = chunk.block->capacity();
  if (!old_.emplace(entry, std::move(chunk)).second) return;
  old_order_.push_back(entry);
  old_bytes_ += bytes;
  budget_.add(bytes);
  used_ = true;
  while (old_bytes_ > limit() && old_.size() > 1) {
    const auto oldest = old_.extract(old_order_.front());
    old_bytes_ -= oldest.mapped().block->capacity();
    budget_.sub(oldest.mapped().block->capacity());
    old_order_.pop_front();
  }
}

const CachedChunk* ChunkCache::find(LogIndex entry) const {
  if (is_new(entry)) {
    const auto at = std::lower_bound(new_.begin(), new_.end(), entry,
                                     [](const auto& one, LogIndex i) { return one.first < i; });
    return at == new_.end() || at->first != entry ? nullptr : &at->second;
  }
  const auto at = old_.find(entry);
  return at == old_.end() ? nullptr : &at->second;
}

void ChunkCache::clear() {
  budget_.sub(memory_bytes());
  new_.clear();
  old_.clear();
  old_order_.clear();
  new_bytes_ = old_bytes_ = 0;
}

}  // namespace warren::broker
