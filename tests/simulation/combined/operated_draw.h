#pragma once
// Draws an operated run: small flows whose queues and exchanges an operator deletes, fails, saves
// and restores at any moment.

#include <vector>

#include "tests/simulation/combined/plan.h"
#include "tests/simulation/combined/switches.h"

namespace warren::simulation::combined {

/// The seeds from 1 to this one draw each of the switches.
std::uint64_t seeds_for_all(const std::vector<Switch>& switches);
/// The seed chooses the first switch of each flow. Requires: there is at least one switch.
Plan draw_operated_plan(Prng& prng, std::uint64_t seed, const std::vector<Switch>& switches);

}  // namespace warren::simulation::combined
