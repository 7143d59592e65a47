#include "node/protocols/mqtt/state/offline_timers.h"

namespace warren::broker::mqtt_state {

Millis OfflineTimers::read(std::uint64_t revision) {
  const Millis now = clock_.steady_ms();
  read_.insert(unread_.extract(revision));
  return now - read_.try_emplace(revision, now).first->second;
}

bool OfflineTimers::drop_unread(std::size_t most) {
  for (; most > 0 && !unread_.empty(); --most) unread_.erase(unread_.begin());
  if (!unread_.empty()) return true;
  unread_.swap(read_);
  return false;
}

}  // namespace warren::broker::mqtt_state
