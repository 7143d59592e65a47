#pragma once
// Runs the shipped comparison of copies on each node, in the place of node/runtime. No fault of
// this simulation damages a copy, so any difference ends the run.

#include "tests/simulation/whole_nodes/site.h"

namespace warren::simulation::combined {

/// It goes on for as long as the world runs.
void compare_copies(whole_nodes::Site& site);

}  // namespace warren::simulation::combined
