#pragma once
// Ends a stop that takes too long: a disc or a thread that hangs must not keep the process.

#include <functional>
#include <thread>

#include "base/clock.h"

namespace warren::server {

/// Calls `end` on the thread when `limit_ms` have passed. Owner: who stops; with the thread goes
/// the limit.
std::jthread limit_stop(Millis limit_ms, std::function<void()> end);

}  // namespace warren::server
