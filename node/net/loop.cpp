#include "node/net/loop.h"

#include "node/net/system_clock.h"

namespace warren::server {

void Loop::refresh() {
  steady_ = kSystemClock.steady_ms();
  running_.advance_to(steady_);
  wall_ = kSystemClock.wall_ms();
}

}  // namespace warren::server
