#include "node/clients/unacked_room.h"

#include <algorithm>

#include "node/broker/memory/object_costs.h"

namespace warren::broker {

bool UnackedRoom::grow(std::size_t count) {
  constexpr std::size_t kStepMax = 4096;
  const std::size_t limit = count + std::min(count, kStepMax);
  if (limit * kUnacknowledgedCost > account_.room()) {
    is_full_ = true;
    return false;
  }
  set_limit(limit);
  return true;
}

void UnackedRoom::set_limit(std::size_t limit) {
  limit_ = std::max(limit, kFreeLimit);
  charge_.set(account_, (limit_ - kFreeLimit) * kUnacknowledgedCost);
}

}  // namespace warren::broker
