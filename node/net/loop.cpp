#include "node/net/loop.h"

#include "node/net/system_clock.h"

#include <boost/asio/steady_timer.hpp>

namespace warren::server {

void Loop::run() {
  // After a sync, one turn commits the entries and a second one sends the confirms.
  constexpr int kDirectTurnsPerHandler = 2;
  long_turns_.start();
  while (true) {
    direct_turns_left_ = kDirectTurnsPerHandler;
    if (io_.run_one() == 0) break;
    end_handler();
    if (direct_turn_) take_direct_turns();
  }
  direct_turns_left_ = 0;
}

void Loop::end_handler() {
  gathering_.count_handler();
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
  if (std::exchange(turn_wanted_, true)) return;
  if (direct_turns_left_ > 0 && !direct_turns_are_long() && gathering_.take_skip()) {
    direct_turn_.emplace(io_.get_executor());
    return;
  }
  post_turn();
}

void Loop::post_turn() {
  gathering_.begin_wait();
  boost::asio::post(io_, [this] {
    gathering_.end_wait();
    direct_turns_left_ = 0;  // Work that goes on for many turns lets the sockets in after each.
    take_turn();
  });
}

void Loop::take_direct_turns() {
  direct_turns_began_ = std::chrono::steady_clock::now();
  while (direct_turn_) {
    const auto keeps_running = std::move(*direct_turn_);
    direct_turn_.reset();
    --direct_turns_left_;
    io_.stopped() ? post_turn() : take_turn();
    end_handler();
  }
  if (direct_turns_are_long()) gathering_.end_skips();
  direct_turns_began_.reset();
}

bool Loop::direct_turns_are_long() const {
  constexpr std::chrono::microseconds kLong{300};
  return direct_turns_began_ && std::chrono::steady_clock::now() - *direct_turns_began_ > kLong;
}

void Loop::take_turn() {
  turn_wanted_ = false;
  refresh(LoopWork::queues);  // the process may have slept since: a leader must not deliver by what was true then
  if (turn_) turn_();  // a peer may speak before the first app has said what a turn does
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
