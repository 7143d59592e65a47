#pragma once
// The time and the timers of an event loop, for code that also runs in the simulator.

#include <functional>

#include "base/clock.h"

namespace warren {

/// The clocks are read before each piece of work, and stand still during it. Owner: the loop's
/// thread.
class Scheduler : public Clock {
 public:
  /// Runs `work` after the current work has returned. It may be called from any thread.
  virtual void defer(std::function<void()> work) = 0;
  /// Runs `work` after `delay`. It cannot be cancelled.
  virtual void after(Millis delay, std::function<void()> work) = 0;
  /// Asks for the end of a turn. Repeated calls cost nothing.
  virtual void want_turn() = 0;
  /// A clock that also advances during a piece of work, and so shows a pause of the process.
  virtual const Clock& exact_clock() const = 0;
};

}  // namespace warren
