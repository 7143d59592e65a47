#pragma once
// The line in which the deferred work of a node waits for a turn of the event loop. See README.md.
// Pure. Owner: the broker.

#include <deque>
#include <functional>
#include <utility>

#include "base/turn/turn_budget.h"

namespace warren {

class WorkLine {
 public:
  /// Works while the budget has room, and pays for it. Returns false when nothing is left.
  using Task = std::function<bool()>;

  explicit WorkLine(std::function<void()> want_turn) : want_turn_(std::move(want_turn)) {}

  TurnBudget& budget() { return budget_; }
  /// Calls `task` with a new slice, at most once in a turn and never inside this call, until it
  /// returns false.
  void add(Task task);
  /// Does the work of one turn.
  void run_turn();
  /// Drops the waiting tasks, and all that are added later.
  void close();

 private:
  std::function<void()> want_turn_;
  TurnBudget budget_;
  std::deque<Task> tasks_;
  bool is_closed_{false};
};

}  // namespace warren
