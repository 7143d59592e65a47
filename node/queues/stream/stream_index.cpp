#include "node/queues/stream/stream_index.h"

#include <algorithm>
#include <bit>
#include <iterator>

#include "base/assert.h"
#include "base/varint.h"
#include "node/queues/stream/follow_index.h"

namespace warren::broker {

namespace {

constexpr unsigned kRowBits = 8;  // blocks of a row: 256
constexpr std::uint8_t kIndexVersion = 1, kReleasedVersion = 2;
constexpr char kBlocks = 'b', kChunks = 'e', kProducers = 'p', kIndexHead = 's', kTransfers = 't';
constexpr char kStreamReceipts = 'x';
/// A merge aims at this many blocks, and leaves at most twice as many of similar chunks.
constexpr std::size_t kMergedBlocks = 256;
/// A merge visits only this many of the newest blocks, which bounds its time.
constexpr std::size_t kMergeWindow = 2'048;

std::string numbered_row_key(char prefix, std::uint64_t number) {
  std::string key(1, prefix);
  ByteWriter(key).u64(number);
  return key;
}

/// Reads a number below 2^48, the limit for all numbers in a row.
std::uint64_t take_number(ByteReader& in) {
  const std::uint64_t v = take_varint(in);
  if (v >> 48 == 0) return v;
  in.fail();
  return 0;
}

Error damaged_index() { return make_error(Errc::corruption, "stream checkpoint: damaged row"); }

}  // namespace

// ---- what the records say -----------------------------------------------------------------------

void StreamIndex::add(LogIndex entry, const Chunk& chunk, std::size_t bytes) {
  if (chunk.origin.sequence != 0) repeats_.producers.replay(chunk.origin, chunk.refused);
  if (chunk.receipt) repeats_.received.add(*chunk.receipt);
  if (chunk.count == 0) return;  // A stored offset has an origin, but no messages.
  if (chunk.in_outbox) return follow().add_to_outbox(entry, chunk, bytes);
  const bool begins =
      blocks_.empty() || chunk.segment || (!released_ && last_entry() + 1 != entry) ||
      blocks_.back().entries >= kBlockEntries || blocks_.back().bytes >= kBlockBytes;
  if (begins && released_ && (front_ + blocks_.size()) % kMergedBlocks == 0)
    merge_blocks(blocks_.size() - std::min(blocks_.size(), kMergeWindow));
  chunks_.add(entry);
  if (begins) blocks_.push_back({entry, chunk.first, chunk.ms, chunk.ms, 0, 0, chunk.segment});
  Block& block = blocks_.back();
  ++block.entries;
  block.bytes += bytes;
  block.last_ms = chunk.ms;
  if (begins && (chunk.segment || segments_.empty())) segments_.push_back({chunk.first, 0, 0});
  segments_.back().bytes += bytes;
  segments_.back().last_ms = chunk.ms;
  bytes_ += bytes;
  last_first_ = chunk.first;
  next_ = chunk.end();
  dirty_.insert((front_ + blocks_.size() - 1) >> kRowBits);
}

FollowIndex& StreamIndex::follow() {
  if (!follow_) follow_ = std::make_shared<FollowIndex>();
  return *follow_;
}

void StreamIndex::cut(Position first) {
  while (segments_.size() > 1 && segments_.front().first < first) {
    bytes_ -= segments_.front().bytes;
    segments_.pop_front();
  }
  for (; !blocks_.empty() && blocks_.front().first < segments_.front().first; ++front_) {
    dirty_.insert(front_ >> kRowBits);
    blocks_.pop_front();
  }
  chunks_.drop_before(first_entry());
}

void StreamIndex::release(LogIndex through) {
  // Older rows keep their version, and the last one tells restore() of the release.
  if (!released_ && !blocks_.empty()) mark_dirty(blocks_.size() - 1);
  if (!released_ || blocks_.size() > kMergeWindow / 2)
    merge_blocks(blocks_.size() - std::min(blocks_.size(), kMergeWindow));
  released_ = std::max(released_.value_or(0), through);
}

// ---- merging ------------------------------------------------------------------------------------

std::uint8_t StreamIndex::Block::size_class() const {
  return static_cast<std::uint8_t>(std::bit_width(bytes / entries));
}

std::uint64_t StreamIndex::Block::weight() const {
  return bytes + entries * (kBlockBytes / kBlockEntries);
}

/// Readers reserve memory by the mean size of a block's chunks, so large chunks must not hide among
/// small ones. A bisection of very large chunks would read too much.
bool StreamIndex::Block::absorb(const Block& later, std::uint64_t most_weight) {
  constexpr int kAlwaysMergedClass = 12, kLargestMergedClass = 18;  // below 4 and 256 KiB
  constexpr int kClassesAboveMean = 2;
  if (later.segment || weight() + later.weight() > most_weight ||
      later.entries > UINT32_MAX - entries)
    return false;
  Block both = *this;
  both.last_ms = later.last_ms;
  both.bytes += later.bytes;
  both.entries += later.entries;
  both.peak_class = std::max({peak_class, size_class(), later.peak_class, later.size_class()});
  if (both.peak_class >
      std::clamp(both.size_class() + kClassesAboveMean, kAlwaysMergedClass, kLargestMergedClass))
    return false;
  *this = both;
  return true;
}

/// Merges neighbours among the blocks from blocks_[from] on.
void StreamIndex::merge_blocks(std::size_t from) {
  if (blocks_.size() - from <= kMergedBlocks) return;
  std::uint64_t total = 0;
  for (std::size_t n = from; n < blocks_.size(); ++n) total += blocks_[n].weight();
  std::size_t kept = from;
  for (std::size_t n = from + 1; n < blocks_.size(); ++n) {
    if (!blocks_[kept].absorb(blocks_[n], total / kMergedBlocks))
      blocks_[++kept] = blocks_[n];
    else if (kept + 1 == n)
      mark_dirty(kept);  // The first merge changes the numbers of all later blocks.
  }
  blocks_.resize(kept + 1);
}

/// Marks the rows of all blocks from blocks_[from] on.
void StreamIndex::mark_dirty(std::size_t from) {
  for (std::uint64_t row = (front_ + from) >> kRowBits; row << kRowBits < front_ + blocks_.size();
       ++row)
    dirty_.insert(row);
}

// ---- lookups ------------------------------------------------------------------------------------

LogIndex StreamIndex::entry_for(Position position) const {
  if (blocks_.empty() || position >= next_) return 0;
  const auto behind =
      std::upper_bound(blocks_.begin(), blocks_.end(), position,
                       [](Position p, const Block& block) { return p < block.first; });
  return (behind == blocks_.begin() ? behind : std::prev(behind))->entry;
}

LogIndex StreamIndex::entry_since(Millis ms) const {
  const auto at = std::lower_bound(blocks_.begin(), blocks_.end(), ms,
                                   [](const Block& block, Millis t) { return block.last_ms < t; });
  return at == blocks_.end() ? 0 : at->entry;
}

/// Returns the last block that starts at or before `entry`, or the end iterator if there is none.
StreamIndex::At StreamIndex::block_of(LogIndex entry) const {
  if (!blocks_.empty() && blocks_.back().entry <= entry) return std::prev(blocks_.end());
  const auto behind =
      std::upper_bound(blocks_.begin(), blocks_.end(), entry,
                       [](LogIndex i, const Block& block) { return i < block.entry; });
  return behind == blocks_.begin() ? blocks_.end() : std::prev(behind);
}

LogIndex StreamIndex::end_of_block(LogIndex entry) const {
  const At at = block_of(entry);
  if (at == blocks_.end()) return entry;
  return std::next(at) == blocks_.end() ? last_entry() : std::next(at)->entry - 1;
}

std::size_t StreamIndex::mean_entry_bytes(LogIndex entry) const {
  const At at = block_of(entry);
  return at == blocks_.end() ? 0 : at->bytes / at->entries;
}

std::size_t StreamIndex::reference_bytes() const {
  return offsets_.memory_bytes() + sequences_.memory_bytes() + fences_.memory_bytes() +
         offsets_.erasures.memory_bytes();
}

std::size_t StreamIndex::memory_bytes() const {
  return sizeof *this + blocks_.size() * sizeof(Block) + segments_.size() * sizeof(Segment) +
         chunks_.memory_bytes() + repeats_.transfers.memory_bytes() +
         repeats_.received.memory_bytes() + reference_bytes() +
         (follow_ ? follow_->outbox().memory_bytes() : 0);
}

// ---- checkpoints --------------------------------------------------------------------------------

/// Encodes the existing blocks of a row: the number of the first block, then each block as a
/// difference from the previous one.
std::string StreamIndex::row_of(std::uint64_t row) const {
  const std::uint64_t from = std::max(front_, row << kRowBits);
  const std::uint64_t to = std::min(front_ + blocks_.size(), (row + 1) << kRowBits);
  std::string out(1, static_cast<char>(released_ ? kReleasedVersion : kIndexVersion));
  put_varint(out, from);
  put_varint(out, to - from);
  Block before;
  for (std::uint64_t i = from; i < to; ++i) {
    const Block& block = blocks_[i - front_];
    for (const std::uint64_t v : {block.entry - before.entry, block.first - before.first,
                                  static_cast<std::uint64_t>(block.ms - before.ms),
                                  static_cast<std::uint64_t>(block.last_ms - block.ms), block.bytes,
                                  std::uint64_t{block.entries}, std::uint64_t{block.segment}})
      put_varint(out, v);
    if (released_) put_varint(out, block.peak_class);
    before = block;
  }
  return out;
}

StreamIndex::Rows StreamIndex::changed_rows() {
  Rows rows;
  std::string head(1, static_cast<char>(released_ ? kReleasedVersion : kIndexVersion));
  put_varint(head, next_);
  if (released_) put_varint(head, *released_);
  rows.emplace_back(std::string(1, kIndexHead), std::move(head));
  if (!repeats_.producers.empty())
    rows.emplace_back(std::string(1, kProducers), repeats_.producers.encode());
  if (repeats_.transfers.take_changed())
    rows.emplace_back(std::string(1, kTransfers), repeats_.transfers.encode());
  if (repeats_.received.take_changed())
    rows.emplace_back(std::string(1, kStreamReceipts), repeats_.received.encode());
  offsets_.add_changed_rows(rows);
  sequences_.add_changed_rows(rows);
  fences_.add_changed_rows(rows);
  offsets_.erasures.add_changed_rows(rows);
  if (follow_) follow_->add_changed_rows(rows);
  for (const std::uint64_t row : std::exchange(dirty_, {})) {
    const bool any = std::max(front_, row << kRowBits) <
                     std::min(front_ + blocks_.size(), (row + 1) << kRowBits);
    rows.emplace_back(numbered_row_key(kBlocks, row),
                      any ? std::optional(row_of(row)) : std::nullopt);
  }
  if (released_)
    for (auto& [row, value] : chunks_.changed_rows())
      rows.emplace_back(numbered_row_key(kChunks, row), std::move(value));
  return rows;
}

Result<void> StreamIndex::restore(std::string_view key, std::string_view value) {
  if (key.size() == 1 && key.front() == kProducers) return repeats_.producers.restore(value);
  if (key.size() == 1 && key.front() == kTransfers) return repeats_.transfers.restore(value);
  if (key.size() == 1 && key.front() == kStreamReceipts) return repeats_.received.restore(value);
  if (offsets_.owns(key)) return offsets_.restore(key, value);
  if (sequences_.owns(key)) return sequences_.restore(key, value);
  if (fences_.owns(key)) return fences_.restore(key, value);
  if (offsets_.erasures.owns(key)) return offsets_.erasures.restore(key, value);
  if (FollowIndex::owns(key)) return follow().restore(key, value);
  if (key.size() == 9 && key.front() == kChunks)
    return chunks_.restore(load_be<std::uint64_t>(&key[1]), value) ? Result<void>{}
                                                                   : damaged_index();
  ByteReader in(value);
  const std::uint8_t version = in.u8();
  if (version != kIndexVersion && version != kReleasedVersion)
    return make_error(Errc::unsupported, "stream checkpoint: a row of an unknown version");
  if (version == kReleasedVersion && (blocks_.empty() || !is_stream_head_key(key)))
    released_ = released_.value_or(0);
  if (is_stream_head_key(key)) {
    if (released_.has_value() != (version == kReleasedVersion)) return damaged_index();
    next_ = take_number(in);
    if (released_) released_ = take_number(in);
    return in.ok() && in.at_end() && next_ != 0 ? Result<void>{} : damaged_index();
  }
  if (key.size() != 9 || key.front() != kBlocks) return damaged_index();
  return restore_blocks(value);
}

Result<void> StreamIndex::restore_blocks(std::string_view value) {
  ByteReader in(value);
  const bool may_be_merged = in.u8() == kReleasedVersion;
  const std::uint64_t from = take_number(in);
  const std::uint64_t count = take_number(in);
  if (!in.ok() || count == 0 || count > (1U << kRowBits) ||
      (!blocks_.empty() && from != front_ + blocks_.size()))
    return damaged_index();
  if (blocks_.empty()) front_ = from;
  if (blocks_.empty() || released_) chunks_ = {};  // Its rows come after those of the blocks.
  Block block;
  for (std::uint64_t i = 0; i < count; ++i) {
    block.entry += take_number(in);
    block.first += take_number(in);
    block.ms += static_cast<Millis>(take_number(in));
    block.last_ms = block.ms + static_cast<Millis>(take_number(in));
    block.bytes = take_number(in);
    block.entries = static_cast<std::uint32_t>(take_number(in));
    block.segment = take_number(in) != 0;
    if (may_be_merged) block.peak_class = static_cast<std::uint8_t>(take_number(in));
    const bool behind =
        blocks_.empty() || (blocks_.back().entry + blocks_.back().entries <= block.entry &&
                            blocks_.back().first < block.first);
    if (!in.ok() || !behind || block.entry == 0 || block.entries == 0 ||
        (!may_be_merged && block.entries > kBlockEntries))
      return damaged_index();
    blocks_.push_back(block);
    count_in(block);
    if (!released_) chunks_.add(block.entry, block.entries);
  }
  return in.at_end() ? Result<void>{} : damaged_index();
}

void StreamIndex::count_in(const Block& block) {
  if (block.segment || segments_.empty()) segments_.push_back({block.first, 0, 0});
  segments_.back().bytes += block.bytes;
  segments_.back().last_ms = block.last_ms;
  bytes_ += block.bytes;
}

bool is_stream_head_key(std::string_view key) { return key == std::string_view(&kIndexHead, 1); }

Result<void> StreamIndex::restored() {
  std::uint64_t entries = 0;
  for (const Block& block : blocks_) entries += block.entries;
  if (following(0) != first_entry() || chunks_.count(0, last_entry()) != entries)
    return damaged_index();
  return blocks_.empty() || blocks_.back().first < next_ ? Result<void>{} : damaged_index();
}

void StreamIndex::check_invariants() const {
  std::uint64_t bytes = 0;
  for (std::size_t i = 0; i < blocks_.size(); ++i) {
    const Block& block = blocks_[i];
    bytes += block.bytes;
    WARREN_ASSERT(block.entries != 0 && block.ms <= block.last_ms && block.first < next_);
    if (i == 0) continue;
    WARREN_ASSERT(blocks_[i - 1].entry < block.entry && blocks_[i - 1].first < block.first);
  }
  WARREN_ASSERT(bytes == bytes_ && segments_.empty() == blocks_.empty());
}

}  // namespace warren::broker
