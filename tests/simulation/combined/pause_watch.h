#pragma once
// The reaction of a node's sockets to a stall, with the shipped PauseGuard and RunningClock.

#include <functional>

#include "node/net/pause_guard.h"
#include "node/net/running_clock.h"
#include "tests/simulation/whole_nodes/app.h"

namespace warren::simulation::combined {

/// It must outlive the app.
class PauseWatch {
 public:
  PauseWatch(whole_nodes::App& app, const config::Settings& settings)
      : app_(app),
        guard_(settings.cluster.suspect_min_ms - settings.cluster.peer_heartbeat_ms,
               std::bind_front(&PauseWatch::catch_up, this)) {
    tick();
    app.loop().every(50, [this] { tick(); });
  }

  bool has_ended() const { return life_.expired(); }
  /// If the input of clients must wait, this returns true and calls `go_on` later.
  bool holds_input(std::function<void()> go_on) {
    running_.advance_to(app_.steady_ms());
    if (!guard_.holds(app_.steady_ms())) return false;
    guard_.then(std::move(go_on));
    return true;
  }
  bool has_woken_since(Millis time) {
    running_.advance_to(app_.steady_ms());
    const auto awake_ms = running_.time_awake();
    return awake_ms && app_.steady_ms() - *awake_ms >= time;
  }

 private:
  void tick() {
    running_.advance_to(app_.steady_ms());
    guard_.tick(app_.steady_ms(), app_.broker().catalogue().members().size() > 1);
  }
  void catch_up(std::function<void(bool)> done) {
    constexpr Millis kCatchUpMaxMs = 3'000;
    running_.stop_for(kCatchUpMaxMs);
    app_.group().catch_up([this, done = std::move(done)](bool has_caught_up) {
      running_.resume();
      done(has_caught_up);
    });
  }

  whole_nodes::App& app_;
  const std::weak_ptr<const void> life_{app_.loop().life()};
  server::RunningClock running_;
  server::PauseGuard guard_;
};

}  // namespace warren::simulation::combined
