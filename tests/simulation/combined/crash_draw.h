#pragma once
// The draw of queues whose workers crash at certain messages.

#include "tests/simulation/combined/plan.h"

namespace warren::simulation::combined {

/// Requires: all other features of the plan have been drawn.
void draw_crashes(const Prng& original, Plan& plan);

}  // namespace warren::simulation::combined
