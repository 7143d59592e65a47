#pragma once
// The event loop of a shard: one thread, one io_context. Work is done in turns: whatever the ready
// sockets brought, then one pass over queues, outputs and the journal.

#include "base/scheduler.h"
#include "node/queues/logs/turns.h"
#include "node/net/background_tasks.h"
#include "node/net/running_clock.h"
#include "node/net/turn_gathering.h"

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>

#include <chrono>
#include <functional>
#include <optional>
#include <utility>

namespace warren::server {

/// Owner: the thread that calls run(); `post` may be called from any thread, all else only there.
class Loop final : public Scheduler {
 public:
  using Executor = boost::asio::io_context::executor_type;

  Loop() : io_(1) { refresh(); }

  /// Runs until stop(), and times each handler.
  void run();
  void stop() { io_.stop(); }
  boost::asio::io_context& io() { return io_; }

  /// Runs `work` on the loop's thread, soon.
  template <class F>
  void post(F&& work) {
    boost::asio::post(io_, [this, work = std::forward<F>(work)]() mutable {
      long_turns_.begin_handler();
      work();
    });
  }

  void defer(std::function<void()> work) override;
  void after(Millis delay, std::function<void()> work) override;
  const Clock& exact_clock() const override;

  /// What one turn's end does; set once before run().
  void on_turn(std::function<void()> turn) { turn_ = std::move(turn); }
  /// Asks for a turn's end before anything that is posted later; repeated calls cost nothing. A busy loop
  /// first runs the handlers that are ready now, and a quiet one takes the turn directly after this handler.
  void want_turn() override;

  /// For the rooms that know no loop. What is posted finds the clocks read.
  queue_logs::Turns turns() {
    return {[this] { want_turn(); }, posting_};
  }

  /// Work that may take longer than a turn should.
  BackgroundTasks& background_tasks() { return background_tasks_; }
  /// The same for work that cannot be cut into steps: on a thread of its own.
  Background& background() { return background_; }
  LongTurns& long_turns() { return long_turns_; }

  /// Reads the clocks; each handler that may have waited calls it first.
  void refresh(LoopWork work = LoopWork::other);
  /// The same for the handler of a timer that was set for `due`.
  void refresh_after_timer(std::chrono::steady_clock::time_point due);
  Millis steady_ms() const override { return steady_; }
  Millis wall_ms() const override { return wall_; }
  /// For the time-outs of clients and of outbound links.
  RunningClock& running() { return running_; }
  Millis running_ms() const { return running_.now(); }

 private:
  void end_handler();
  void post_turn();
  void take_direct_turns();
  bool direct_turns_are_long() const;
  void take_turn();

  boost::asio::io_context io_;
  std::function<void()> turn_;
  bool turn_wanted_{false};
  TurnGathering gathering_;
  /// Set while a turn is to follow the running handler, so that `io_` does not end for lack of work.
  std::optional<boost::asio::executor_work_guard<Executor>> direct_turn_;
  int direct_turns_left_{0};  ///< for the running handler; 0 outside run()
  std::optional<std::chrono::steady_clock::time_point> direct_turns_began_;
  LongTurns long_turns_;
  std::function<void(std::function<void()>)> posting_ = [this](std::function<void()> work) { defer(std::move(work)); };
  BackgroundTasks background_tasks_{posting_, long_turns_};
  Background background_{posting_};  // the last: its thread posts until it has ended
  Millis steady_{0};
  Millis wall_{0};
  RunningClock running_;
};

}  // namespace warren::server
