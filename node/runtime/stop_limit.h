#pragma once
// A time limit for shutting down, so that a hanging disc or thread cannot keep the process alive.

#include <functional>
#include <thread>

#include "base/clock.h"

namespace warren::server {

/// The exit status of a node whose stop has given up work (EX_TEMPFAIL).
inline constexpr int kExitWorkGivenUp = 75;

/// Returns a thread that calls `end` after `limit_ms`. Destroying the thread cancels the limit.
std::jthread limit_stop(Millis limit_ms, std::function<void()> end);

}  // namespace warren::server
