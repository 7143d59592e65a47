#include "node/queues/queue/unready/message_places.h"

namespace warren::broker {

std::size_t MessagePlaces::memory_bytes() const {
  std::size_t bytes = state_.kept_outbox ? state_.kept_outbox->memory_bytes() : 0;
  each_place(*this, [&bytes](const auto& place) { bytes += place.memory_bytes(); });
  return bytes;
}

void MessagePlaces::shrink() {
  each_place(*this, [](auto& place) {
    if constexpr (requires { place.shrink(); }) place.shrink();
  });
  if (state_.kept_outbox && !state_.settings->delays &&
      count<MessageState::dying, MessageState::forwarding>() == 0)
    state_.kept_outbox->shrink();
}

void MessagePlaces::dispose(Remains& remains) {
  each_container(*this, [&remains](auto& place) { place.dispose(remains); });
  if (state_.kept_outbox) state_.kept_outbox->dispose(remains);
}

void MessagePlaces::check_invariants() const {
  Unacknowledged sums;
  each_place(*this, [](const auto& place) {
    if constexpr (requires { place.check_invariants(); }) place.check_invariants();
  });
  each_place<MessageState::held, MessageState::returning>(*this, [&sums](const auto& place) {
    place.each_delivery(kAllPositions, [&sums](const Held& held) { sums.hold(held); });
  });
  const auto same = [](const Tally& a, const Tally& b) {
    return a.count == b.count && a.bytes == b.bytes;
  };
  WARREN_ASSERT(same(sums, unacked_) && same(sums.logged, unacked_.logged) &&
                same(sums.persistent, unacked_.persistent) && sums.automatic == unacked_.automatic);
  WARREN_ASSERT(waiting_count() != 0 || state_.ready_bytes == 0);
}

}  // namespace warren::broker
