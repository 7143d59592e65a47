#include "node/net/pause_guard.h"

#include <utility>

namespace warren::server {

void PauseGuard::tick(Millis now, bool in_cluster) {
  (void)holds(now);
  ran_at_ = in_cluster && catch_up_ ? now : 0;
}

void PauseGuard::begin(Millis now) {
  ran_at_ = now;
  catch_up_([this, number = ++asked_](bool caught_up) {
    if (caught_up && number != asked_) return;  // the node has paused again since
    answered_ = asked_;
    for (const auto& go_on : std::exchange(waiting_, {})) go_on();
  });
}

}  // namespace warren::server
