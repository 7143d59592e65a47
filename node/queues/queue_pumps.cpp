#include "node/queues/queue_pumps.h"

#include <utility>

namespace warren::broker {

namespace {

// A queue pays for its messages itself.
constexpr WorkUnits kEmptyPumpCost = 3 * kMicrosecondOfWork;
constexpr WorkUnits kQueueTimerCost = 8 * kMicrosecondOfWork;

}  // namespace

QueuePumps::QueuePumps(Links links) : links_(std::move(links)) {
  links_.work.serve(WorkLane::timers, [this] { return fire_next_timer(); });
  links_.work.serve(WorkLane::pumps, [this] { return pump_first(due_); });
  links_.work.serve(WorkLane::long_pumps, [this] { return pump_first(unfinished_); });
}

/// Queues with much work have a lane of their own, so that a single message does not wait for a
/// slice of each of them.
void QueuePumps::add(const std::shared_ptr<ServedQueue>& queue) {
  if (std::exchange(queue->awaits_pump, true)) return;
  if (queue->had_its_turn())
    next_turn_.push_back(queue);
  else if (queue.get() == running_)
    unfinished_.push_back(queue);
  else {
    due_.push_back(queue);
    return links_.work.wake(WorkLane::pumps);
  }
  links_.work.wake(WorkLane::long_pumps);
}

void QueuePumps::begin_turn() {
  if (next_turn_.empty()) return;
  unfinished_.insert(unfinished_.end(), next_turn_.begin(), next_turn_.end());
  next_turn_.clear();
  links_.work.wake(WorkLane::long_pumps);
}

bool QueuePumps::pump_first(Waiting& waiting) {
  if (waiting.empty()) return false;
  const std::shared_ptr<ServedQueue> queue = std::move(waiting.front());
  waiting.pop_front();
  queue->awaits_pump = false;
  running_ = queue.get();
  queue->pump();
  running_ = nullptr;
  links_.work.budget().pay(kEmptyPumpCost);
  links_.on_pumped(*queue);
  return !waiting.empty();
}

void QueuePumps::on_time(Millis now) {
  if (!links_.timers.is_due(now)) return;
  fires_until_ = now;
  timers_left_ = links_.timers.size();
  links_.work.wake(WorkLane::timers);
}

bool QueuePumps::fire_next_timer() {
  if (timers_left_ == 0 || !links_.timers.is_due(fires_until_)) return false;
  --timers_left_;
  if (const auto queue = links_.find(links_.timers.take_first())) {
    queue->on_timer();
    links_.on_pumped(*queue);
  }
  links_.work.budget().pay(kQueueTimerCost);
  return true;
}

}  // namespace warren::broker
