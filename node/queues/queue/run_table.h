#pragma once
// Where the messages of a queue are: runs of neighbours that came in one publish, each in one block
// and, on a durable queue, in one log entry. Owned by a queue's Ledger.

#include "node/queues/queue/chunk_ring.h"
#include "node/queues/queue/queue_api.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <vector>

namespace warren::broker {

/// A message of a logged run that does not survive a restart (delivery mode 1).
struct TransientRecord {
  std::uint32_t ordinal;
  std::uint32_t body_bytes;
};

/// What few runs need.
struct RunExtra {
  std::vector<std::uint32_t> offsets;      ///< of every record in the block
  std::vector<std::uint8_t> levels;        ///< priority of every message; one value = all the same
  std::vector<TransientRecord> transients; ///< ascending
  std::string keys;                        ///< an encoded KeyList (keys/README.md), or empty
};

/// Messages [first, first + count). 40 bytes, which is also the price of a lone message.
struct Run {
  static constexpr std::uint32_t kMaxCount = 0xffff;
  static constexpr std::uint32_t kMaxBytes = (1u << 27) - 1;

  std::uint64_t first : 48;
  std::uint64_t count : 16;
  std::uint64_t index : 48;   ///< of the log entry, or the page when `paged`; 0 = only in memory
  std::uint64_t live : 16;    ///< messages not removed
  BlockRef block;             ///< nothing = only in the log, or in a page
  std::unique_ptr<RunExtra> extra;
  std::uint32_t base;         ///< where the first record begins in the block
  std::uint32_t bytes : 27;   ///< of the records; for bounds, saturates at 128 MiB
  std::uint32_t reading : 1;  ///< asked of the log or of the pages
  std::uint32_t sparse : 1;   ///< the records are not back to back: extra->offsets tells
  std::uint32_t paged : 1;    ///< not logged, but in a page
  std::uint32_t paging : 1;   ///< on its way into a page

  Run()
      : first(0), count(0), index(0), live(0), base(0), bytes(0), reading(0), sparse(0),
        paged(0), paging(0) {}

  Position end() const { return first + count; }
  /// Nothing of it is wanted any more: its place waits to be closed. Every other run has bytes.
  bool dead() const { return bytes == 0; }
  bool contains(Position p) const { return p >= first && p < first + count; }
  bool logged() const { return index != 0 && paged == 0; }
  /// The log entry in which the records lie as they do in the block; 0 if there is none.
  std::uint64_t entry_of_offsets() const { return logged() && sparse == 0 ? index : 0; }
  /// The memory that its stored keys take.
  std::size_t key_bytes() const { return extra && !extra->keys.empty() ? sizeof(RunExtra) + extra->keys.size() : 0; }
  unsigned level_of(std::uint32_t ordinal) const {
    if (!extra || extra->levels.empty()) return 0;
    return extra->levels[extra->levels.size() == 1 ? 0 : ordinal];
  }
};
static_assert(sizeof(Run) == 40);

/// The offset of a record. Requires: run.block. Builds the table of offsets when that pays.
std::uint32_t offset_of(Run& run, std::uint32_t ordinal);

/// The runs of a queue, in order of position. That is also the order of their log indexes, except
/// for the runs of a backlog that was logged later (backlog/README.md).
/// Invariants: 1. runs ascend and do not overlap; 2. most of them are not dead, after a while;
/// 3. a dead run holds no block.
class RunTable {
 public:
  bool empty() const { return ring_.empty(); }
  std::uint64_t front_id() const { return ring_.front_id(); }
  std::uint64_t end_id() const { return ring_.end_id(); }
  Run& at(std::uint64_t id) { return ring_.at(id); }
  const Run& at(std::uint64_t id) const { return ring_.at(id); }
  bool valid(std::uint64_t id) const { return id >= ring_.front_id() && id < ring_.end_id(); }

  std::uint64_t push(Run run) {
    if (run.extra && !run.extra->levels.empty()) note_priorities(run);
    bytes_ += run.bytes;
    key_bytes_ += run.key_bytes();
    if (!run.logged()) {
      ++unlogged_;
      unordered_below_ = std::max(unordered_below_, run.end());
    }
    ring_.push_back(std::move(run));
    return ring_.end_id() - 1;
  }
  /// Prepares the insert() of a run that begins at `first`, and moves at most `most` runs for it.
  /// Returns false if it has to be called again. The ids of runs change.
  bool make_room(Position first, std::uint64_t most);
  /// Adds a logged run in its place. Returns false if it overlaps a run that is not dead.
  /// Requires: make_room() has just returned true.
  bool insert(Run run);
  /// Gives a run its log entry, and counts its keys. Requires: it is neither logged, dead nor in a page.
  void set_logged(std::uint64_t id, LogIndex index) {
    ring_.at(id).index = index;
    key_bytes_ += ring_.at(id).key_bytes();
    --unlogged_;
  }
  /// Whether a run with live messages is not in the log.
  bool has_unlogged() const { return unlogged_ != 0; }
  void note_priorities(const Run& run) { prioritized_below_ = std::max<Position>(prioritized_below_, run.end()); }
  /// True until the last run with a priority has left, and all runs before it.
  bool may_have_priorities() const { return !ring_.empty() && ring_.front().first < prioritized_below_; }
  /// Whether all runs are logged, and their indexes ascend.
  bool is_in_log_order() const { return ring_.empty() || ring_.front().first >= unordered_below_; }
  /// The id of the run with position `p`, or of the first above it, or end_id(). `hint` is a guess
  /// that is tried first, and the one after it.
  std::uint64_t find(Position p, std::uint64_t hint) const {
    hint = std::max(hint, ring_.front_id());
    if (hint < ring_.end_id()) {
      if (ring_.at(hint).contains(p)) return hint;
      if (hint + 1 < ring_.end_id() && ring_.at(hint + 1).contains(p)) return hint + 1;
    }
    return first_not([p](const Run& run) { return run.end() <= p; });
  }
  /// Where the `n` runs from `id` on end, at the latest. Requires: that run is not dead; n > 0.
  Position end_of(std::uint64_t id, std::uint64_t n) const {
    const std::uint64_t last = id + std::min(n, end_id() - id) - 1;
    return ring_.at(last >= low_ && last < high_ && id < low_ ? low_ - 1 : last).end();
  }
  /// The first run whose log index is not below `index`. Requires: is_in_log_order().
  std::uint64_t find_index(LogIndex index) const {
    return first_not([index](const Run& run) { return run.index < index; });
  }
  /// Forgets a run whose last message went.
  void drop(std::uint64_t id) {
    Run& run = ring_.at(id);
    if (!run.logged()) --unlogged_;
    run.block.reset();
    key_bytes_ -= run.key_bytes();
    run.extra.reset();
    run.live = 0;
    bytes_ -= run.bytes;
    run.bytes = 0;
    run.paging = 0;
    ++dead_;
    pop_dead();
  }
  Run& last() { return ring_.back(); }
  /// Forgets the last run.
  void pop_back() {
    if (ring_.back().dead()) --dead_;
    else if (!ring_.back().logged()) --unlogged_;
    bytes_ -= ring_.back().bytes;
    key_bytes_ -= ring_.back().key_bytes();
    ring_.pop_back();
    low_ = std::min(low_, ring_.end_id());
    high_ = std::min(high_, ring_.end_id());
  }
  /// Forgets every run.
  void clear() {
    ring_.clear();
    dead_ = bytes_ = key_bytes_ = unlogged_ = 0;
    low_ = high_ = 0;
  }
  /// Closes a bounded part of the gaps that dead runs left, when there are many: to be called with every change.
  /// Living runs move up towards the end. Every id in `marks` goes on naming the same run, or the next one living.
  void tidy(std::span<std::uint64_t* const> marks);

  /// The bytes of all runs that are not dead.
  std::uint64_t bytes() const { return bytes_; }
  std::size_t key_bytes() const { return key_bytes_; }
  void shrink() { ring_.shrink(); }
  std::size_t memory_bytes() const { return ring_.memory_bytes() + key_bytes_; }
  void check_invariants() const;

 private:
  static constexpr std::uint64_t kTidyRuns = 4096;  ///< looked at in one call
  static constexpr std::uint64_t kLargestGap = 32768;  ///< that make_room() opens
  static constexpr std::uint16_t kTidyPause = 256;     ///< calls of tidy() after an insertion

  /// Of runs in order: the first for which `below` is not true. Between low_ and high_ there are none.
  template <class Below>
  std::uint64_t first_not(Below&& below) const {
    const auto search = [&](std::uint64_t lo, std::uint64_t hi) {
      while (lo < hi) {
        const std::uint64_t mid = lo + (hi - lo) / 2;
        if (below(ring_.at(mid))) lo = mid + 1; else hi = mid;
      }
      return lo;
    };
    const std::uint64_t front = ring_.front_id(), end = ring_.end_id();
    if (high_ <= front) return search(front, end);
    const std::uint64_t low = std::max(low_, front);
    const std::uint64_t found = search(front, low);
    return found < low ? found : search(high_, end);
  }
  void pop_dead() {
    while (!ring_.empty() && ring_.front().dead()) {
      ring_.pop_front();
      --dead_;
    }
  }

  ChunkRing<Run, 4> ring_;
  std::uint64_t dead_{0};
  std::uint64_t bytes_{0};
  std::size_t key_bytes_{0};
  /// While gaps are closed: [low_, high_) is one gap, below it nothing was looked at, above it there was none.
  /// Insertions use the same gap.
  std::uint64_t low_{0}, high_{0};
  std::uint64_t unlogged_{0};  ///< runs that are neither logged nor dead
  Position unordered_below_{0};  ///< the runs from here on are in the order of the log
  Position prioritized_below_ : 48 {0};
  std::uint16_t tidy_pause_{0};  ///< keeps the gap in its place for the next insertion
};

}  // namespace warren::broker
