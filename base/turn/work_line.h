#pragma once
// The line in which the deferred work of a node waits for a turn of the event loop. See README.md.
// Pure. Owner: the broker.

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <utility>

#include "base/turn/turn_budget.h"

namespace warren {

/// The kinds of waiting work. A lane comes before the lanes for which it makes work.
enum class WorkLane : std::uint8_t {
  tasks,
  fan_outs,
  timers,
  proxies,
  pumps,
  long_pumps,  ///< of queues whose last pump has left work
  stream_copies,
  answers,  ///< flushes of clients that were touched between the turns
  flushes,
};

class WorkLine {
 public:
  /// Works while the budget has room, and pays for it. Returns false when nothing is left.
  using Task = std::function<bool()>;
  /// No further lane is visited in a turn that has spent this much.
  static constexpr WorkUnits kTurn = 4 * kSliceOfWork;

  explicit WorkLine(std::function<void()> want_turn);
  WorkLine(const WorkLine&) = delete;
  WorkLine& operator=(const WorkLine&) = delete;

  TurnBudget& budget() { return budget_; }
  /// Calls `task` with a new slice, at most once in a turn and never inside this call, until it
  /// returns false.
  void add(Task task);

  /// The owner of a lane keeps its jobs. `next_job` does the first one, if there is any, and
  /// returns whether another waits.
  void serve(WorkLane lane, Task next_job);
  /// Notes that the lane has a job.
  void wake(WorkLane lane) {
    awake_ |= 1U << static_cast<unsigned>(lane);
    want_turn_();
  }

  /// Does the work of one turn, and renews the allowance for the work between the turns.
  void run_turn();
  bool is_running() const { return is_running_; }
  /// Whether the budget of the last turn ended before its jobs did.
  bool is_behind() const { return is_behind_; }
  /// The most work that one call of run_turn() has done.
  WorkUnits longest_turn() const { return longest_turn_; }
  /// Drops the waiting tasks, and all that are added later.
  void close();

 private:
  struct Lane {
    Task next_job;
    WorkUnits debt{0};  ///< its last job has exceeded the lane's share by this much
  };
  bool visit(Lane& lane);
  bool run_next_task();

  std::function<void()> want_turn_;
  TurnBudget budget_;
  std::array<Lane, static_cast<std::size_t>(WorkLane::flushes) + 1> lanes_;
  unsigned awake_{0};  // a bit for each lane
  unsigned next_lane_{0};
  std::deque<Task> tasks_;
  std::size_t due_tasks_{0};  // those at the front, which have not run in this turn
  WorkUnits longest_turn_{0};
  bool is_running_{false};
  bool is_behind_{false};
  bool is_closed_{false};
};

}  // namespace warren
