#include "node/protocols/mqtt/state/returning_clients.h"

#include <algorithm>
#include <utility>

#include "node/broker/broker.h"

namespace warren::broker::mqtt_state {

namespace {

/// If a client still waits after this time, its node has reported that.
constexpr Millis kArrivalHoldMs = 1'500;
/// A report holds for several ticks, because the node that sends it is overloaded.
constexpr Millis kWaitingHoldMs = 3'000;
/// Each client of a storm adds this much, so that a large storm may have longer gaps.
constexpr Millis kHoldPerClientMs = 20;
constexpr Millis kStormHoldMs = 5'000;
constexpr Millis kLateTickMs = 2'000;

}  // namespace

void ReturningClients::note_arrival(const Entry* session) {
  if (session == nullptr) return;
  const Millis now = broker_.steady_ms();
  if (has_lost_its_node(*session)) {
    held_until_ =
        std::clamp(held_until_ + kHoldPerClientMs, now + kArrivalHoldMs, now + kStormHoldMs);
  } else if (session->due_ms != 0 &&
             std::cmp_less(session->due_ms, broker_.wall_ms() + kArrivalHoldMs)) {
    arrived_at_.try_emplace(session->revision, now);
  }
}

/// Other clients come and go all the time in a large fleet, so they are no sign of a storm.
bool ReturningClients::has_lost_its_node(const Entry& session) const {
  if (session.holder != 0)
    return session.holder != own_holder(broker_) &&
           (broker_.catalogue().find_member(session.holder) == nullptr ||
            broker_.env().suspects(session.holder));
  const auto record = decode_session(session.value);
  // The flag stays until the client returns, which may be days later. `will_ms` dates the loss.
  return record && record->node_left &&
         std::cmp_greater(record->will_ms, broker_.wall_ms() - kLongestHoldMs);
}

void ReturningClients::note_waiting() { hold_for(kWaitingHoldMs); }

void ReturningClients::hold_for(Millis ms) {
  held_until_ = std::max(held_until_, broker_.steady_ms() + ms);
}

void ReturningClients::tick() {
  const Millis now = broker_.steady_ms();
  const Millis before = std::exchange(ticked_at_, now);
  if (before != 0 && now - before >= kLateTickMs) hold_for(kArrivalHoldMs);
  std::erase_if(arrived_at_, [now](const auto& one) { return now - one.second >= kArrivalHoldMs; });
}

bool ReturningClients::holds_all(Millis overdue_ms) const {
  return broker_.steady_ms() < held_until_ && overdue_ms < kLongestHoldMs;
}

bool ReturningClients::holds(const Entry& session) const {
  const Millis overdue_ms = broker_.wall_ms() - static_cast<Millis>(session.due_ms);
  return holds_all(overdue_ms) ||
         (overdue_ms < kLongestHoldMs && arrived_at_.contains(session.revision));
}

}  // namespace warren::broker::mqtt_state
