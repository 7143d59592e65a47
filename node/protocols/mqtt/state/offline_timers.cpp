#include "node/protocols/mqtt/state/offline_timers.h"

#include <algorithm>

namespace warren::broker::mqtt_state {

Millis OfflineTimers::read(std::uint64_t revision, Millis least_ms) {
  const Millis now = clock_.steady_ms();
  read_.insert(unread_.extract(revision));
  Millis& start = read_.try_emplace(revision, now).first->second;
  start = std::min(start, now - least_ms);
  return now - start;
}

bool OfflineTimers::drop_unread(std::size_t most) {
  for (; most > 0 && !unread_.empty(); --most) unread_.erase(unread_.begin());
  if (!unread_.empty()) return true;
  unread_.swap(read_);
  return false;
}

}  // namespace warren::broker::mqtt_state
