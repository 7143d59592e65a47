#include "cluster/membership/stop_deadlock.h"

#include <algorithm>

namespace warren::membership {

bool StopDeadlock::is_stuck(const std::vector<StopIntent>& others, Millis now) {
  // Three or more members that all answer only wait for copies to catch up, which will happen.
  const bool lacks_members =
      others.size() < 2 || std::ranges::count(others, StopIntent::silent) != 0;
  if (!lacks_members || std::ranges::count(others, StopIntent::stays) != 0) {
    // A pod seems to stay for a moment between two commands of its hook.
    constexpr Millis kBetweenCommandsMs = 2'000;
    if (!staying_since_) staying_since_ = now;
    if (now - *staying_since_ >= kBetweenCommandsMs) since_.reset();
    return false;
  }
  staying_since_.reset();
  if (!since_) since_ = now;
  return now - *since_ >= kPatienceMs;
}

}  // namespace warren::membership
