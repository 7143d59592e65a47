#include "node/queues/logs/backlog_scheduler.h"

#include <algorithm>

#include "base/bound.h"

namespace warren::queue_logs {

std::shared_ptr<broker::BacklogSource> BacklogScheduler::due_queue(metadata::QueueUid uid) const {
  const auto queue = links_.queue(uid);
  return queue && queue->has_unlogged_backlog() && links_.is_shared(uid) ? queue : nullptr;
}

UnloggedBacklog BacklogScheduler::state_of(metadata::QueueUid uid) const {
  using enum UnloggedBacklog;
  const auto queue = links_.queue(uid);
  if (!queue || !queue->has_unlogged_backlog()) return none;
  if (links_.obstacle() == Obstacle::none) return movable;
  return links_.is_stopping() ? immovable : paused;
}

void BacklogScheduler::look_at(metadata::QueueUid uid) {
  const auto queue = due_queue(uid);
  if (!queue || queues_.contains(uid)) return;
  unwritten_ += queues_[uid] = queue->unwritten_messages();
  links_.want_turn();
}

bool BacklogScheduler::awaits_commit(metadata::QueueUid uid) const {
  const auto queue = links_.queue(uid);
  return queue && !queue->has_unlogged_backlog() && queue->unwritten_messages() != 0;
}

std::uint64_t BacklogScheduler::unwritten_messages(Obstacle obstacle) const {
  const auto is_in_flight = [this](metadata::QueueUid uid) { return awaits_commit(uid); };
  if (unwritten_ != 0 && links_.obstacle() == obstacle) return unwritten_;
  return obstacle == Obstacle::none && std::ranges::any_of(committing_, is_in_flight) ? 1 : 0;
}

void BacklogScheduler::tick() {
  std::erase_if(committing_, [this](metadata::QueueUid uid) { return !awaits_commit(uid); });
  has_ticked_ = !queues_.empty();
  if (has_ticked_)
    links_.want_turn();
  else
    reported_ = Obstacle::none;
}

void BacklogScheduler::turn(std::uint64_t bytes_in_flight) {
  static constexpr Bound<std::uint64_t> kInFlightBytesMax{"backlog in flight", 4 << 20, 1024};
  static constexpr Bound<std::int64_t> kSliceBytes{"backlog slice", 512 << 10, 1024};
  static constexpr Bound<std::size_t> kQueuesPerTurn{"backlog queues", 32, 1};
  if (queues_.empty()) return;
  if (!std::exchange(has_ticked_, false) &&
      (bytes_in_flight >= kInFlightBytesMax || reported_ != Obstacle::none))
    return;
  const Obstacle now = links_.obstacle();
  if (std::exchange(reported_, now) != now) report(now);
  broker::BacklogAllowance allowance{kSliceBytes};
  for (auto n = std::min<std::size_t>(kQueuesPerTurn, queues_.size()); n > 0 && allowance.bytes > 0;
       --n) {
    auto next = queues_.upper_bound(visited_);
    if (next == queues_.end()) next = queues_.begin();
    visited_ = next->first;
    const auto queue = due_queue(visited_);
    if (queue && now == Obstacle::none) queue->log_backlog(allowance);
    const bool has_more = queue && queue->has_unlogged_backlog();
    unwritten_ -= next->second;
    unwritten_ += next->second = has_more ? queue->unwritten_messages() : 0;
    if (has_more) continue;
    queues_.erase(next);
    if (awaits_commit(visited_)) committing_.insert(visited_);
    links_.on_finished(visited_);
  }
  if (allowance.bytes != kSliceBytes) links_.want_turn();
}

void BacklogScheduler::report(Obstacle now) {
  if (now == Obstacle::none) return;
  links_.log.warning(LogArea::queue,
                     "queues cannot give their transient messages to their new copies until the "
                     "disc alarm ends, and keep their leaders on this node: queues={}",
                     queues_.size());
}

}  // namespace warren::queue_logs
