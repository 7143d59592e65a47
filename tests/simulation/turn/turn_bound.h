#pragma once
// The bound on the work of one turn, which the simulators check after every turn of a broker.

#include <string>

#include "base/turn/work_line.h"
#include "tests/simulation/world/world.h"

namespace warren::simulation {

/// The last lane of a turn completes its share, and the last job of that lane its slice and item.
inline constexpr WorkUnits kTurnBound = WorkLine::kTurn + 6 * kSliceOfWork;

/// `large_item` is the cost of an item that the world knows to exceed a slice.
inline void check_turn_bound(const WorkLine& work, WorkUnits large_item = 0) {
  if (work.longest_turn() > kTurnBound + large_item)
    throw Violation{"turn",
                    "a turn has spent " + std::to_string(work.longest_turn()) + " units of work"};
}

}  // namespace warren::simulation
