#pragma once
// Draws an operated run: small flows whose queues and exchanges an operator deletes, fails, saves
// and restores at any moment.

#include <vector>

#include "tests/simulation/combined/plan.h"
#include "tests/simulation/combined/switches.h"

namespace warren::simulation::combined {

/// Requires: there is at least one switch.
Plan draw_operated_plan(Prng& prng, const std::vector<Switch>& switches);

}  // namespace warren::simulation::combined
