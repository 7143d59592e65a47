#include "node/net/loop.h"

#include "node/net/system_clock.h"

#include <boost/asio/steady_timer.hpp>

namespace warren::server {

void Loop::refresh() {
  steady_ = kSystemClock.steady_ms();
  running_.advance_to(steady_);
  wall_ = kSystemClock.wall_ms();
}

void Loop::defer(std::function<void()> work) {
  post([this, work = std::move(work)] {
    refresh();
    work();
  });
}

void Loop::after(Millis delay, std::function<void()> work) {
  auto timer = std::make_shared<boost::asio::steady_timer>(io_, std::chrono::milliseconds(delay));
  timer->async_wait([this, timer, work = std::move(work)](boost::system::error_code) {
    refresh();
    work();
  });
}

const Clock& Loop::exact_clock() const { return kSystemClock; }

}  // namespace warren::server
