#pragma once
// Gives turns and timers to the StreamRoutes of a node. Owner: Queues. Pure.

#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "base/clock.h"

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
  };
  explicit StreamRoutes(Links links) : links_(std::move(links)) {}

  // ---- for the routes
  const Links& links() const { return links_; }
  void want_pump(std::weak_ptr<StreamRoute> route);
  /// Each call sets one more timer.
  void want_timer(std::weak_ptr<StreamRoute> route, Millis at);

  // ---- as in Queues
  bool wants_pump() const { return !due_.empty(); }
  void pump();
  void on_time(Millis now);
  Millis next_timer() const { return timers_.empty() ? 0 : timers_.begin()->first; }

 private:
  const Links links_;
  std::vector<std::weak_ptr<StreamRoute>> due_;
  std::multimap<Millis, std::weak_ptr<StreamRoute>> timers_;
};

}  // namespace warren::broker
