#include "node/queues/pipe/backlog.h"

#include <utility>

#include "base/bound.h"

namespace warren::broker::pipe {

namespace {

constexpr Bound<std::size_t> kReplayEntries{"replayed publishes", 256, 1};
constexpr std::size_t kReplayBytes = std::size_t{256} << 10U;
constexpr Bound<std::size_t> kGapsPerSlice{"replayed gaps", 16, 1};

}  // namespace

bool tolerates_gaps(const metadata::QueueDef& def) {
  return def.name.starts_with("mqtt-subscription-") && def.name.ends_with("qos0");
}

/// A node without a majority may be the one that is cut off, while the peer and its subscribers are
/// well. Nor can it delete a dead node's transient queues, so their publishers must be told.
bool Backlog::confirms(Lifespan lifespan) const {
  if (is_subscription(lifespan)) return has_ended_ || !host_.cluster().lacks_majority();
  return lifespan == Lifespan::transient && has_ended_ && !host_.cluster().lacks_majority();
}

bool Backlog::keep(Entry entry) {
  constexpr std::size_t kEntryBytes = 256;
  const bool shares_block = !kept_.empty() && kept_.back().block == entry.block;
  const std::size_t bytes = kEntryBytes + entry.part.records.size() * sizeof(RecordRef) +
                            (shares_block ? 0 : entry.block->capacity());
  MemoryAccount* const account = host_.absence_account();
  if (kept_bytes_ + bytes > bytes_max_) return false;
  // The messages of a replay must leave room for the publishes behind them.
  if (account != nullptr && bytes > account->room() + replay_bytes_) return false;
  kept_bytes_ += bytes;
  count_memory();
  kept_queues_.insert(entry.part.uid);
  kept_.push_back(std::move(entry));
  return true;
}

std::deque<Backlog::Entry> Backlog::take_kept() {
  kept_queues_.clear();
  kept_bytes_ = 0;
  count_memory();
  return std::exchange(kept_, {});
}

void Backlog::count_memory() {
  if (MemoryAccount* account = host_.absence_account())
    charge_.set(*account, kept_bytes_ + replay_bytes_);
}

void Backlog::add(Entry entry) {
  const metadata::QueueUid uid = entry.part.uid;
  if (!is_subscription(entry.part.lifespan) || gaps_.contains(uid)) return;
  if (has_ended_) return note_gap(uid);  // A firewall can make a live process look ended.
  if (entry.block != last_source_) {
    last_source_ = entry.block;
    const bool is_compact = entry.block->room() <= entry.block->size() / 16;
    last_copy_ = is_compact ? entry.block : Block::copy_of(entry.block->bytes());
    if (is_replaying_) added_bytes_ += entry.block->size();
  }
  entry.block = last_copy_;
  if (!keep(std::move(entry))) return note_gap(uid);
  queues_with_entries_.insert(uid);
  if (is_replaying_) ++added_entries_;
}

void Backlog::add_sent(Entry entry) {
  is_replaying_ = false;
  if (!is_subscription(entry.part.lifespan)) return;
  if (has_ended_) return note_gap(entry.part.uid);
  queues_with_sent_.insert(entry.part.uid);
  sent_.push_back(std::move(entry));
}

void Backlog::note_gap(metadata::QueueUid uid) {
  on_queue_deleted(uid);
  gaps_.insert(uid);
}

void Backlog::on_queue_deleted(metadata::QueueUid uid) {
  if (kept_queues_.erase(uid) != 0 && kept_queues_.empty()) (void)take_kept();
  gaps_.erase(uid);
  if (queues_with_sent_.erase(uid) != 0 && queues_with_sent_.empty()) sent_.clear();
  queues_with_entries_.erase(uid);
  if (queues_with_entries_.empty()) clear_entries();
}

void Backlog::clear_entries() {
  replay_bytes_ = 0;
  (void)take_kept();
  replay_.clear();
  queues_with_entries_.clear();
  last_source_ = last_copy_ = nullptr;
  is_replaying_ = false;
  added_entries_ = added_bytes_ = 0;
}

void Backlog::on_peer_ended() {
  has_ended_ = true;
  gaps_.merge(queues_with_entries_);
  gaps_.merge(queues_with_sent_);
  (void)take_sent();
  clear_entries();
}

void Backlog::revoke_end() {
  if (std::exchange(has_ended_, false)) peer_incarnation_ = 0;
}

void Backlog::on_session(std::uint64_t incarnation) {
  const std::uint64_t before = std::exchange(peer_incarnation_, incarnation);
  const bool is_other = before != 0 && before != incarnation;
  if (std::exchange(has_ended_, false) || is_other || queues_with_entries_.empty()) clear_entries();
  if (!is_other) return;
  (void)take_sent();
  gaps_.clear();
}

std::deque<Backlog::Entry> Backlog::take_sent() {
  const auto queues = std::exchange(queues_with_sent_, {});
  std::erase_if(sent_, [&queues](const Entry& entry) { return !queues.contains(entry.part.uid); });
  return std::exchange(sent_, {});
}

std::vector<Backlog::Entry> Backlog::take_slice() {
  const std::size_t entries_max = kReplayEntries + 2 * std::exchange(added_entries_, 0);
  const std::size_t bytes_max = kReplayBytes + 2 * std::exchange(added_bytes_, 0);
  is_replaying_ = true;
  std::vector<Entry> slice;
  BlockRef block;
  for (std::size_t entries = 0, bytes = 0;; ++entries) {
    if (replay_.empty()) {
      replay_bytes_ = kept_bytes_;
      replay_ = take_kept();
    }
    if (replay_.empty()) {
      clear_entries();
      return slice;
    }
    Entry& next = replay_.front();
    if (next.block != block) {  // A slice ends between two blocks, so that each is sent once.
      if (entries >= entries_max || bytes >= bytes_max) return slice;
      block = next.block;
      bytes += block->size();
    }
    if (has_entries_for(next.part.uid)) slice.push_back(std::move(next));
    replay_.pop_front();
  }
}

std::vector<metadata::QueueUid> Backlog::take_some_gaps() {
  std::vector<metadata::QueueUid> some;
  while (!gaps_.empty() && some.size() < kGapsPerSlice)
    some.push_back(gaps_.extract(gaps_.begin()).value());
  return some;
}

}  // namespace warren::broker::pipe
