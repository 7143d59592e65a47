#pragma once
// Gives turns and timers to the StreamRoutes of a node. Owner: Queues. Pure.

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <utility>

#include "base/clock.h"
#include "base/turn/work_line.h"

namespace warren::broker {

class MemoryBudget;
class QueueStores;
class StreamRoute;

class StreamRoutes {
 public:
  struct Links {
    const Clock& clock;
    QueueStores& stores;
    MemoryBudget& memory;
    std::function<void()> want_turn;
    WorkLine& work;
  };
  explicit StreamRoutes(Links links) : links_(std::move(links)) {}

  // ---- for the routes
  const Links& links() const { return links_; }
  void want_pump(std::weak_ptr<StreamRoute> route);
  /// Each call sets one more timer.
  void want_timer(std::weak_ptr<StreamRoute> route, Millis at);

  // ---- as in Queues
  bool wants_pump() const { return !due_.empty(); }
  /// Requires: wants_pump().
  void pump_next();
  void on_time(Millis now);
  Millis next_timer() const { return timers_.empty() ? 0 : timers_.begin()->first; }

 private:
  const Links links_;
  std::deque<std::weak_ptr<StreamRoute>> due_;
  std::multimap<Millis, std::weak_ptr<StreamRoute>> timers_;
};

}  // namespace warren::broker
