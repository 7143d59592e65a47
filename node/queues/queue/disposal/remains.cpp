#include "node/queues/queue/disposal/remains.h"

#include "node/queues/queue/queue_api.h"

namespace warren::broker {

void Remains::free_in_steps(QueueHost& host) {
  constexpr WorkUnits kElementCost = 150;
  if (parts_.empty()) return;
  const auto parts = std::make_shared<decltype(parts_)>(std::exchange(parts_, {}));
  host.free_in_steps([parts, &budget = host.turn_budget()] {
    const std::size_t most = budget.room_for(kElementCost) + 1;
    const std::size_t freed = parts->back()(most);
    budget.pay(static_cast<WorkUnits>(freed) * kElementCost);
    if (freed < most) parts->pop_back();
    return !parts->empty();
  });
}

}  // namespace warren::broker
