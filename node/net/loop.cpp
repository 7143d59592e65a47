#include "node/net/loop.h"

#include "node/net/system_clock.h"

#include <boost/asio/steady_timer.hpp>

namespace warren::server {

void Loop::run() {
  long_turns_.start();
  while (io_.run_one() != 0)
    if (long_turns_.end_handler()) post([this] { long_turns_.end_turn(); });
}

void Loop::refresh_after_timer(std::chrono::steady_clock::time_point due) {
  refresh(LoopWork::timers);
  long_turns_.note_timer(due.time_since_epoch() / std::chrono::microseconds(1));
}

void Loop::refresh(LoopWork work) {
  long_turns_.begin_handler(work);
  steady_ = kSystemClock.steady_ms();
  running_.advance_to(steady_);
  wall_ = kSystemClock.wall_ms();
}

void Loop::want_turn() {
  if (turn_wanted_) return;
  turn_wanted_ = true;
  boost::asio::post(io_, [this] {
    turn_wanted_ = false;
    refresh(LoopWork::queues);  // the process may have slept since: a leader must not deliver by what was true then
    if (turn_) turn_();  // a peer may speak before the first app has said what a turn does
  });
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
    refresh_after_timer(timer->expiry());
    work();
  });
}

const Clock& Loop::exact_clock() const { return kSystemClock; }

}  // namespace warren::server
