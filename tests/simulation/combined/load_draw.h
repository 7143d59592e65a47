#pragma once
// The draw of the loads under which work lasts or waits, and of the limits that such loads reach.

#include "tests/simulation/combined/plan.h"

namespace warren::simulation::combined {

/// Requires: the clients of the plan have their protocols.
void draw_load(const Prng& prng, Plan& plan);

}  // namespace warren::simulation::combined
