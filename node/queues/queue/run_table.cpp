#include "node/queues/queue/run_table.h"

namespace warren::broker {

std::uint32_t offset_of(Run& run, std::uint32_t ordinal) {
  constexpr std::uint32_t kWalk = 16;
  if (run.extra && !run.extra->offsets.empty()) return run.extra->offsets[ordinal];
  const char* data = run.block->data();
  std::uint32_t offset = run.base;
  if (ordinal <= kWalk) {
    for (std::uint32_t i = 0; i < ordinal; ++i)
      offset += static_cast<std::uint32_t>(MessageView(data + offset).record_size());
    return offset;
  }
  if (!run.extra) run.extra = std::make_unique<RunExtra>();
  auto& offsets = run.extra->offsets;
  offsets.reserve(run.count);
  for (std::uint32_t i = 0; i < run.count; ++i) {
    offsets.push_back(offset);
    offset += static_cast<std::uint32_t>(MessageView(data + offset).record_size());
  }
  return offsets[ordinal];
}

/// The runs of a backlog arrive in ascending order, so one gap travels through the table and serves many of them.
bool RunTable::make_room(Position first, std::uint64_t most) {
  const std::uint64_t above = end_id() - find(first, end_id());
  if (above == 0) return true;
  tidy_pause_ = kTidyPause;
  if (low_ == high_ || high_ <= front_id()) {
    low_ = end_id();
    for (std::uint64_t n = std::min(above, kLargestGap); n > 0; --n, ++dead_) ring_.push_back(Run{});
    high_ = end_id();
  }
  for (; low_ > front_id() && at(low_ - 1).end() > first; --most) {
    if (most == 0) return false;
    std::swap(at(--low_), at(--high_));
  }
  for (; at(high_).end() <= first; --most) {
    if (most == 0) return false;
    std::swap(at(low_++), at(high_++));
  }
  return true;
}

bool RunTable::insert(Run run) {
  if (find(run.first, end_id()) == end_id()) return push(std::move(run)), true;
  // A former leader still has dead runs in the places of the messages that it had not logged.
  for (; high_ < end_id() && at(high_).first < run.end(); ++high_) {
    if (!at(high_).dead()) return false;
    at(high_) = Run{};
  }
  if (run.extra && !run.extra->levels.empty()) note_priorities(run);
  unordered_below_ = std::max(unordered_below_, run.end());
  bytes_ += run.bytes;
  key_bytes_ += run.key_bytes();
  --dead_;
  at(low_++) = std::move(run);
  return true;
}

void RunTable::tidy(std::span<std::uint64_t* const> marks) {
  if (tidy_pause_ != 0) return void(--tidy_pause_);
  if (low_ <= ring_.front_id()) {
    if (dead_ <= 64 || dead_ <= ring_.size() / 2) return;
    low_ = high_ = ring_.end_id();
  }
  for (std::uint64_t left = kTidyRuns; left > 0 && low_ > ring_.front_id(); --left) {
    Run& run = ring_.at(--low_);
    if (run.dead()) {
      run = Run{};  // it may still say where it was
      continue;
    }
    if (--high_ == low_) continue;
    ring_.at(high_) = std::move(run);
    run = Run{};
    for (std::uint64_t* const mark : marks)
      if (*mark > low_ && *mark <= high_) *mark = high_ + 1;
  }
  pop_dead();
}

void RunTable::check_invariants() const {
  std::uint64_t dead = 0, bytes = 0, key_bytes = 0, unlogged = 0;
  Position end = 0;
  LogIndex index = 0;
  for (std::uint64_t id = ring_.front_id(); id < ring_.end_id(); ++id) {
    const Run& run = ring_.at(id);
    if (id >= low_ && id < high_) {
      WARREN_ASSERT(run.dead() && run.count == 0);
      ++dead;
      continue;
    }
    WARREN_ASSERT(run.count > 0 && run.first >= end && run.live <= run.count);
    end = run.end();
    bytes += run.bytes;
    key_bytes += run.key_bytes();
    unlogged += !run.dead() && !run.logged();
    if (run.first >= unordered_below_) {
      WARREN_ASSERT(run.logged() && run.index > index);
      index = run.index;
    }
    if (run.live == 0) {
      dead += run.dead();
      WARREN_ASSERT(!run.block && run.paged == 0 && run.paging == 0);
    } else {
      WARREN_ASSERT(run.block || run.index != 0);
      WARREN_ASSERT(run.paging == 0 || (run.block && run.index == 0));
      WARREN_ASSERT(!run.sparse || (run.extra && run.extra->offsets.size() == run.count));
    }
  }
  WARREN_ASSERT(dead == dead_ && bytes == bytes_ && key_bytes == key_bytes_ && unlogged == unlogged_);
  WARREN_ASSERT(ring_.empty() || !ring_.front().dead());
}

}  // namespace warren::broker
