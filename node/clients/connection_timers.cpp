#include "node/clients/connection_timers.h"

#include <algorithm>
#include <utility>

namespace warren::broker {

ConnectionTimers::Due ConnectionTimers::tick(Millis now, const State& state,
                                             const SessionDriver& driver) {
  discount_stall(now);
  if (step_is_late(now, state, driver)) return Due::deadline;
  if (is_silent(now, state, driver)) return Due::silence;
  // The heartbeat goes out now if half of the interval would have passed at the next tick.
  if (send_ms_ == 0 || state.unsent != 0 || now - sent_at_ + kTickMs <= send_ms_ / 2)
    return Due::nothing;
  sent_at_ = now;
  return Due::heartbeat;
}

/// A late tick shows that the node was paused or overloaded. A client may have waited for an answer
/// meanwhile, and a paused host has not even received its bytes.
void ConnectionTimers::discount_stall(Millis now) {
  const Millis stall = now - std::exchange(ticked_at_, now) - kTickMs;
  if (stall <= kTickMs) return;
  heard_at_ = std::min(now, heard_at_ + stall);
  step_began_ = std::min(now, step_began_ + stall);
}

bool ConnectionTimers::step_is_late(Millis now, const State& state, const SessionDriver& driver) {
  // A client whose bytes have waited gets this time for the rest of its handshake.
  constexpr Millis kGraceMs = 2'000;
  if (step_ms_ == kNoStep) return false;
  const bool excusable = step_reads_ < kStepReadsMax;
  if (state.held && excusable) step_began_ = now;
  if (now - step_began_ < step_ms_) return false;
  if (!excusable || state.backed_up() || driver.unread_bytes() == 0) return true;
  step_began_ = now - step_ms_ + std::min(step_ms_, kGraceMs);
  return false;
}

bool ConnectionTimers::is_silent(Millis now, const State& state, const SessionDriver& driver) {
  if (state.held) heard_at_ = now;
  if (silence_ms_ == 0 || now - heard_at_ < silence_ms_) return false;
  // Behind a backed-up output, the bytes of a dead client would stay unread for ever.
  const std::size_t before = std::exchange(unread_, driver.unread_bytes());
  if (unread_ == 0 || (state.backed_up() && unread_ == before)) return true;
  heard_at_ = now;
  return false;
}

}  // namespace warren::broker
