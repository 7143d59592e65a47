#include "node/queues/queue/disposal/remains.h"

#include "node/queues/queue/queue_api.h"

namespace warren::broker {

void Remains::free_in_steps(QueueHost& host) {
  constexpr std::size_t kElementsPerStep = 2048;
  constexpr WorkUnits kElementCost = 150;
  if (parts_.empty()) return;
  const auto parts = std::make_shared<decltype(parts_)>(std::exchange(parts_, {}));
  host.free_in_steps([parts, &budget = host.turn_budget()] {
    const std::size_t freed = parts->back()(kElementsPerStep);
    budget.pay(static_cast<WorkUnits>(freed) * kElementCost);
    if (freed < kElementsPerStep) parts->pop_back();
    return !parts->empty();
  });
}

}  // namespace warren::broker
