#include "node/broker/memory/client_rooms.h"

#include <algorithm>

#include "base/bound.h"
#include "base/plumbing/probe.h"
#include "node/broker/broker.h"
#include "node/broker/memory/transaction_room.h"

namespace warren::broker {

std::size_t ClientRooms::read_limit() const {
  constexpr std::uint64_t kLeast = 2 << 10;
  const std::uint64_t share = broker_.memory().account(MemoryUse::unread_input).share();
  return std::max(kLeast, share / std::max<std::size_t>(broker_.sessions().size(), 1));
}

/// Their memory may be what keeps an alarm up, and a client that reconnects leaves one each time.
std::shared_ptr<const void> ClientRooms::take_place_of_departed(std::uint64_t bytes) {
  static constexpr Bound<std::uint64_t> kDepartedMax{"sessions that outstay their peers", 512, 1};
  constexpr std::uint64_t kDepartedBytesMax = 8 << 20;
  if (departed_ >= kDepartedMax || departed_bytes_ + bytes > kDepartedBytesMax) return nullptr;
  WARREN_PROBE("a session outstays its peer");
  ++departed_;
  departed_bytes_ += bytes;
  return {this, [this, bytes](const void*) {
            --departed_;
            departed_bytes_ -= bytes;
          }};
}

void ClientRooms::grant() {
  bodies_.grant_promises();
  deliveries_.grant();
}

std::uint64_t ClientRooms::held_bytes() const {
  std::uint64_t held = 0;
  for (const MemoryUse use :
       {MemoryUse::connections, MemoryUse::unread_input, MemoryUse::partial_messages,
        MemoryUse::transactions, MemoryUse::deliveries, MemoryUse::unacknowledged})
    held += broker_.memory().account(use).used();
  return held;
}

bool ClientRooms::causes_shortage() const {
  const std::uint64_t excess = broker_.memory().excess();
  return excess != 0 && held_bytes() >= excess;
}

void ClientRooms::tick() {
  // Idle connections can keep a node above its watermark, and closing others would not end that.
  const NodeMemory& memory = broker_.memory();
  const std::uint64_t lasting = memory.account(MemoryUse::connections).used() +
                                memory.account(MemoryUse::unacknowledged).used();
  const bool is_short =
      causes_shortage() && (broker_.alarms().any() || held_bytes() >= lasting + memory.excess());
  bodies_.review(is_short);
  deliveries_.review(is_short);
  if (is_short && broker_.alarms().any()) review_transactions(broker_);
  requests_.tick();
}

Millis ClientRooms::next_timer() const {
  constexpr Millis kIntervalMs = 8;
  if (!deliveries_.has_waiters()) return 0;
  return (broker_.steady_ms() / kIntervalMs + 1) * kIntervalMs;
}

}  // namespace warren::broker
