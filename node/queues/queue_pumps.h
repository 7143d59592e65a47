#pragma once
// The pumps and timers of the served queues, as lanes of the node's WorkLine. Pure. Owner: Queues.

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "base/turn/work_line.h"
#include "node/queues/queue/served_queue.h"
#include "node/queues/timers.h"

namespace warren::broker {

/// Invariant: a queue waits for at most one pump.
class QueuePumps {
 public:
  struct Links {
    WorkLine& work;
    Timers& timers;
    std::function<std::shared_ptr<ServedQueue>(metadata::QueueUid)> find;
    std::function<void(const ServedQueue&)> on_pumped;
  };
  explicit QueuePumps(Links links);

  void add(const std::shared_ptr<ServedQueue>& queue);
  /// Admits the queues that have had their share of the previous turn.
  void begin_turn();
  /// The timers that are due at `now` fire in the next turns.
  void on_time(Millis now);

 private:
  using Waiting = std::deque<std::shared_ptr<ServedQueue>>;
  bool pump_first(Waiting& waiting);
  bool fire_next_timer();

  const Links links_;
  Waiting due_, unfinished_;
  std::vector<std::shared_ptr<ServedQueue>> next_turn_;
  const ServedQueue* running_{nullptr};
  Millis fires_until_{0};
  std::size_t timers_left_{0};  // bounds the firing of timers that are set again for the same time
};

}  // namespace warren::broker
