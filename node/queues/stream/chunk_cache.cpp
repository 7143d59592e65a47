#include "node/queues/stream/chunk_cache.h"

#include <algorithm>
#include <utility>

#include "node/queues/stream/stream_index.h"

namespace warren::broker {
namespace {

constexpr std::size_t kLongRunBytes = 512 << 10;

}  // namespace

void ChunkCache::append(LogIndex entry, CachedChunk chunk) {
  new_bytes_ += chunk.block->capacity();
  budget_->add(chunk.block->capacity());
  if (!is_listed()) budget_->note_use(*this);
  used_ = true;
  new_.emplace_back(entry, std::move(chunk));
  while (new_bytes_ > limit() && new_.size() > 1) drop_oldest_new();
}

void ChunkCache::drop_oldest_new() {
  const std::size_t bytes = new_.front().second.block->capacity();
  new_bytes_ -= bytes;
  budget_->sub(bytes);
  open_chunks_.on_dropped(new_.front().first, new_.front().second.block.get());
  new_.pop_front();
}

void ChunkCache::drop_oldest_old() {
  const auto oldest = old_.extract(old_order_.front());
  old_order_.pop_front();
  const BlockRef& block = oldest.mapped().chunk.block;
  open_chunks_.on_dropped(oldest.key(), block.get());
  if (!old_order_.empty() && old_order_.front()->second.chunk.block == block) return;
  old_bytes_ -= block->capacity();
  budget_->sub(block->capacity());
}

/// The next run then reuses memory that is still in the processor's cache. A short stream stays
/// whole for its next reader.
void ChunkCache::drop_passed_old() {
  while (old_bytes_ > kLongRunBytes) {
    const auto& [entry, oldest] = *old_order_.front();
    if (!oldest.was_opened || open_chunks_.passed(entry + 1) <= entry) return;
    drop_oldest_old();
  }
}

void ChunkCache::drop_new_through(LogIndex entry) {
  while (!new_.empty() && new_.front().first <= entry) drop_oldest_new();
}

/// Longer runs wake the reading thread less often. Many readers would fill the cache with them.
bool ChunkCache::has_room_for_long_run(std::size_t readers) const {
  constexpr std::size_t kFewReaders = 8;
  return readers <= kFewReaders &&
         budget_->may_read_ahead(pinned_bytes_ + requests_.bytes, kLongRunBytes);
}

bool ChunkCache::may_read_ahead(std::size_t readers) const {
  // Two runs for each reader must fit into half of the cache.
  return requests_.bytes == 0 && 2 * kLongRunBytes * readers <= limit() / 2 &&
         has_room_for_long_run(readers);
}

LogIndex ChunkCache::request(LogIndex entry, const StreamIndex& index, LogIndex durable,
                             std::size_t readers, const Following& following) {
  return request_run(entry, entry, index, durable, has_room_for_long_run(readers), following);
}

LogIndex ChunkCache::read_ahead(LogIndex entry, const StreamIndex& index, LogIndex durable,
                                const Following& following) {
  return request_run(entry, 0, index, durable, true, following);
}

LogIndex ChunkCache::request_run(LogIndex entry, LogIndex needed, const StreamIndex& index,
                                 LogIndex durable, bool is_long, const Following& following) {
  const std::size_t ahead_bytes = is_long ? kLongRunBytes : kLongRunBytes / 2;
  const std::size_t ahead_entries = is_long ? 128 : 32;
  // The index knows only the mean size, and a single entry may be much larger.
  constexpr std::size_t kLeastExpected = 16 << 10;
  // A reader may search hundreds of small entries for its offset, and must not queue for each.
  constexpr std::size_t kAlwaysAhead = 64 << 10;
  std::size_t total = 0;
  for (std::size_t n = 0; n < ahead_entries && entry != 0 && entry <= durable;
       ++n, entry = following ? following(entry) : index.following(entry)) {
    const bool is_ahead = entry != needed;
    const std::size_t mean = std::max<std::size_t>(index.mean_entry_bytes(entry), 1);
    total += mean;
    if (is_ahead && total > ahead_bytes) break;
    // More than the cache keeps would be dropped before its readers come to it.
    if (is_ahead && requests_.bytes + mean > kAlwaysAhead &&
        (requests_.bytes + mean > limit() / 2 ||
         !budget_->may_read_ahead(pinned_bytes_ + requests_.bytes, mean)))
      break;
    const std::size_t bytes = is_ahead ? mean : std::max(mean, kLeastExpected);
    if (find(entry) != nullptr || !requests_.expected_bytes.emplace(entry, bytes).second) continue;
    requests_.bytes += bytes;
    if (budget_->admit_read(*this, bytes))
      read_entry_(entry);
    else
      requests_.waiting.push_back(entry);
  }
  return entry;
}

std::size_t ChunkCache::waiting_read_bytes() {
  for (auto& waiting = requests_.waiting; !waiting.empty(); waiting.pop_front())
    if (const auto at = requests_.expected_bytes.find(waiting.front());
        at != requests_.expected_bytes.end())
      return at->second;
  return 0;
}

void ChunkCache::start_waiting_read() {
  read_entry_(requests_.waiting.front());
  requests_.waiting.pop_front();
}

bool ChunkCache::take_request(LogIndex entry) {
  const auto request = requests_.expected_bytes.extract(entry);
  if (request.empty()) return false;
  requests_.bytes -= request.mapped();
  budget_->end_loading(*this, request.mapped());
  return true;
}

void ChunkCache::read(LogIndex entry, CachedChunk chunk) {
  const bool is_counted =
      !old_order_.empty() && old_order_.back()->second.chunk.block == chunk.block;
  const std::size_t bytes = is_counted ? 0 : chunk.block->capacity();
  const auto [at, is_added] = old_.emplace(entry, OldChunk{std::move(chunk)});
  if (!is_added) return;
  old_order_.push_back(at);
  ++arrived_;
  old_bytes_ += bytes;
  unused_bytes_ += bytes;
  budget_->add(bytes);
  budget_->begin_loading(*this, bytes);
  budget_->note_use(*this);
  used_ = true;
}

const CachedChunk* ChunkCache::find(LogIndex entry) const {
  if (is_new(entry)) {
    const auto at = std::lower_bound(new_.begin(), new_.end(), entry,
                                     [](const auto& one, LogIndex i) { return one.first < i; });
    return at == new_.end() || at->first != entry ? nullptr : &at->second;
  }
  const auto at = old_.find(entry);
  return at == old_.end() ? nullptr : &at->second.chunk;
}

const CachedChunk* ChunkCache::open(LogIndex entry) {
  if (is_new(entry)) return find(entry);
  const auto at = old_.find(entry);
  if (at == old_.end()) return nullptr;
  at->second.was_opened = true;
  return &at->second.chunk;
}

void ChunkCache::charge_pinned() {
  const std::size_t bytes = open_chunks_.pinned_bytes();
  budget_->add(bytes);
  budget_->sub(std::exchange(pinned_bytes_, bytes));
  if (memory_bytes() == 0) budget_->note_empty(*this);
}

void ChunkCache::end_turn() {
  arrived_ = 0;
  drop_passed_old();
  while (old_bytes_ > limit() && old_.size() > 1) drop_oldest_old();
  charge_pinned();
  const std::size_t still_unused = std::min(open_chunks_.owed_bytes(), unused_bytes_);
  budget_->end_loading(*this, std::exchange(unused_bytes_, still_unused) - still_unused);
  if (memory_bytes() != 0) budget_->note_use(*this);
  budget_->start_reads();
}

void ChunkCache::trim() {
  while (!new_.empty()) drop_oldest_new();
  while (old_order_.size() > arrived_) drop_oldest_old();
  charge_pinned();
}

void ChunkCache::give_up_bodies() {
  open_chunks_.close_unless_owed();
  trim();
}

void ChunkCache::close() {
  leave_budget();
  budget_->sub(memory_bytes());
  new_.clear();
  old_.clear();
  old_order_.clear();
  requests_.expected_bytes.clear();
  requests_.waiting.clear();
  new_bytes_ = old_bytes_ = pinned_bytes_ = unused_bytes_ = arrived_ = requests_.bytes = 0;
}

}  // namespace warren::broker
