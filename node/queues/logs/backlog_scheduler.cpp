#include "node/queues/logs/backlog_scheduler.h"

#include <algorithm>

namespace warren::queue_logs {

std::shared_ptr<broker::BacklogSource> BacklogScheduler::due_queue(metadata::QueueUid uid) const {
  const auto queue = links_.queue(uid);
  return queue && queue->has_unlogged_backlog() && links_.is_shared(uid) ? queue : nullptr;
}

UnloggedBacklog BacklogScheduler::state_of(metadata::QueueUid uid) const {
  using enum UnloggedBacklog;
  const auto queue = links_.queue(uid);
  if (!queue || !queue->has_unlogged_backlog()) return none;
  const Obstacle obstacle = links_.obstacle();
  if (obstacle == Obstacle::none) return movable;
  return obstacle == Obstacle::disc_alarm && !links_.is_stopping() ? paused : immovable;
}

void BacklogScheduler::look_at(metadata::QueueUid uid) {
  if (due_queue(uid) && queues_.insert(uid).second) links_.want_turn();
}

void BacklogScheduler::tick() {
  has_ticked_ = !queues_.empty();
  if (has_ticked_)
    links_.want_turn();
  else
    reported_ = Obstacle::none;
}

void BacklogScheduler::turn(std::uint64_t bytes_in_flight) {
  constexpr std::uint64_t kInFlightBytesMax = 4 << 20;
  constexpr std::int64_t kSliceBytes = 512 << 10;
  constexpr std::size_t kQueuesPerTurn = 32;
  if (queues_.empty()) return;
  if (!std::exchange(has_ticked_, false) &&
      (bytes_in_flight >= kInFlightBytesMax || reported_ != Obstacle::none))
    return;
  const Obstacle now = links_.obstacle();
  if (std::exchange(reported_, now) != now) report(now);
  broker::BacklogAllowance allowance{kSliceBytes};
  for (auto n = std::min(kQueuesPerTurn, queues_.size()); n > 0 && allowance.bytes > 0; --n) {
    const auto next = queues_.upper_bound(visited_);
    visited_ = next == queues_.end() ? *queues_.begin() : *next;
    const auto queue = due_queue(visited_);
    if (queue && now == Obstacle::none) queue->log_backlog(allowance);
    if (queue && queue->has_unlogged_backlog()) continue;
    queues_.erase(visited_);
    links_.on_finished(visited_);
  }
  if (allowance.bytes != kSliceBytes) links_.want_turn();
}

void BacklogScheduler::report(Obstacle now) {
  if (now == Obstacle::none) return;
  links_.log.warning(LogArea::queue,
                     "queues cannot give their transient messages to their new copies until {}, "
                     "and keep their leaders on this node: queues={}",
                     now == Obstacle::disc_alarm ? "the disc alarm ends"
                                                 : "the feature flag logged_backlogs is enabled",
                     queues_.size());
}

}  // namespace warren::queue_logs
