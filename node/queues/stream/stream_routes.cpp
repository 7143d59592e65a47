#include "node/queues/stream/stream_routes.h"

#include "node/queues/stream/stream_route.h"

namespace warren::broker {

void StreamRoutes::want_pump(std::weak_ptr<StreamRoute> route) {
  links_.work.wake(WorkLane::stream_copies);
  due_.push_back(std::move(route));
}

void StreamRoutes::want_timer(std::weak_ptr<StreamRoute> route, Millis at) {
  timers_.emplace(at, std::move(route));
  links_.want_turn();
}

void StreamRoutes::pump_next() {
  const auto route = due_.front().lock();
  due_.pop_front();
  if (route) route->pump();
}

/// Timers beyond the limit of a call stay due for the next one.
void StreamRoutes::on_time(Millis now) {
  constexpr int kTimersAtOnce = 256;
  for (int n = 0; n < kTimersAtOnce && !timers_.empty() && timers_.begin()->first <= now; ++n)
    if (const auto route = timers_.extract(timers_.begin()).mapped().lock()) route->on_timer(now);
}

}  // namespace warren::broker
