#include "base/turn/work_line.h"

#include <algorithm>
#include <bit>

#include "base/bound.h"

namespace warren {
namespace {

/// The allowance of a job. The shares of a lane and of a turn follow it.
constexpr Bound<WorkUnits> kJobSlice{"slice of work", kSliceOfWork, kMicrosecondOfWork};

WorkUnits turn_allowance() { return WorkLine::kTurn / kSliceOfWork * kJobSlice; }

}  // namespace

WorkLine::WorkLine(std::function<void()> want_turn) : want_turn_(std::move(want_turn)) {
  serve(WorkLane::tasks, [this] { return run_next_task(); });
}

void WorkLine::serve(WorkLane lane, Task next_job) {
  lanes_[static_cast<std::size_t>(lane)].next_job = std::move(next_job);
}

void WorkLine::add(Task task) {
  if (is_closed_) return;
  tasks_.push_back(std::move(task));
  want_turn_();
}

bool WorkLine::run_next_task() {
  Task task = std::move(tasks_.front());
  tasks_.pop_front();
  if (task()) tasks_.push_back(std::move(task));
  return --due_tasks_ != 0;
}

/// Returns whether the lane has jobs left. Each job pays a minimum, so that a turn always ends.
bool WorkLine::visit(Lane& lane) {
  const WorkUnits share_end = budget_.spent() + kJobSlice - std::exchange(lane.debt, 0);
  while (budget_.spent() < share_end) {
    budget_.pay(kMicrosecondOfWork);
    budget_.grant(kJobSlice);
    if (!lane.next_job()) return false;
  }
  lane.debt = std::clamp<WorkUnits>(budget_.spent() - share_end, 0, turn_allowance());
  return true;
}

void WorkLine::run_turn() {
  const WorkUnits begin = budget_.spent();
  if (!tasks_.empty()) {
    due_tasks_ = tasks_.size();
    wake(WorkLane::tasks);
  }
  if (!is_behind_) next_lane_ = 0;
  is_running_ = true;
  while (awake_ != 0 && budget_.spent() < begin + turn_allowance()) {
    const unsigned ahead = awake_ >> next_lane_ << next_lane_;
    const auto lane = static_cast<unsigned>(std::countr_zero(ahead != 0 ? ahead : awake_));
    if (!visit(lanes_[lane])) awake_ &= ~(1U << lane);
    next_lane_ = lane + 1;
  }
  is_running_ = false;
  is_behind_ = awake_ != 0;
  longest_turn_ = std::max(longest_turn_, budget_.spent() - begin);
  budget_.grant(turn_allowance());
  if (is_behind_) want_turn_();
}

void WorkLine::close() {
  is_closed_ = true;
  awake_ = 0;
  tasks_.clear();
}

}  // namespace warren
