#include "base/turn/work_line.h"

namespace warren {

namespace {

constexpr WorkUnits kTurnOfWork = 4 * kSliceOfWork;

}  // namespace

void WorkLine::add(Task task) {
  if (is_closed_) return;
  tasks_.push_back(std::move(task));
  want_turn_();
}

void WorkLine::run_turn() {
  const WorkUnits end = budget_.spent() + kTurnOfWork;
  for (auto n = tasks_.size(); n > 0 && budget_.spent() < end; --n) {
    Task task = std::move(tasks_.front());
    tasks_.pop_front();
    budget_.grant(kSliceOfWork);
    if (task()) tasks_.push_back(std::move(task));
  }
  budget_.grant(kTurnOfWork);
  if (!tasks_.empty()) want_turn_();
}

void WorkLine::close() {
  is_closed_ = true;
  tasks_.clear();
}

}  // namespace warren
