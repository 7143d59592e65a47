#include "node/broker/memory/client_rooms.h"

#include <algorithm>

#include "node/broker/broker.h"
#include "node/broker/memory/transaction_room.h"

namespace warren::broker {

std::size_t ClientRooms::read_limit() const {
  constexpr std::uint64_t kLeast = 2 << 10;
  const std::uint64_t share = broker_.memory().account(MemoryUse::unread_input).share();
  return std::max(kLeast, share / std::max<std::size_t>(broker_.sessions().size(), 1));
}

void ClientRooms::grant() {
  bodies_.grant();
  deliveries_.grant();
}

bool ClientRooms::sustains_alarm() const {
  const NodeMemory& memory = broker_.memory();
  if (memory.excess() == 0) return false;
  std::uint64_t held = 0;
  for (const MemoryUse use :
       {MemoryUse::partial_messages, MemoryUse::transactions, MemoryUse::deliveries})
    held += memory.account(use).used();
  return held >= memory.excess();
}

void ClientRooms::tick() {
  const bool ends_alarm = sustains_alarm();
  bodies_.review(ends_alarm);
  deliveries_.review(ends_alarm);
  if (ends_alarm) review_transactions(broker_);
}

Millis ClientRooms::next_timer() const {
  constexpr Millis kIntervalMs = 8;
  if (!deliveries_.has_waiters()) return 0;
  return (broker_.steady_ms() / kIntervalMs + 1) * kIntervalMs;
}

}  // namespace warren::broker
