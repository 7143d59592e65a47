#include "tests/simulation/whole_nodes/process_loop.h"

#include <utility>

namespace warren::simulation::whole_nodes {

void Processor::run(std::function<void()> work) {
  const Micros into_period = world_.now() % kPeriod;
  const Micros stall_left = stalled_until_ - world_.now();
  if (backlog_.empty() && stall_left <= 0 && into_period < quota_) return work();
  backlog_.push_back(std::move(work));
  if (backlog_.size() > 1) return;
  world_.after(stall_left > 0 ? stall_left : kPeriod - into_period, [this] {
    for (const auto& waiting : std::exchange(backlog_, {})) waiting();
  });
}

void ProcessLoop::after_micros(Micros delay, std::function<void()> work) {
  constexpr Micros kDispatch = 10;  // Time passes also for work that posts itself again.
  auto while_alive = [life = life(), work = std::move(work)] {
    if (!life.expired()) work();
  };
  world_.after(delay + kDispatch,
               [&processor = processor_, task = std::move(while_alive)]() mutable {
                 processor.run(std::move(task));
               });
}

void ProcessLoop::want_turn() {
  if (std::exchange(wants_turn_, true)) return;
  after_micros(is_in_turn_ ? processor_.full_turn() : 0, [this, life = life()] {
    wants_turn_ = false;
    is_in_turn_ = true;
    turn_();
    if (!life.expired()) is_in_turn_ = false;  // The process may end in its own turn.
  });
}

void ProcessLoop::every(Millis period, const std::function<void()>& work) {
  after(period, [this, period, work] {
    every(period, work);
    work();
  });
}

}  // namespace warren::simulation::whole_nodes
