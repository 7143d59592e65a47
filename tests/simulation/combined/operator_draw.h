#pragma once
// The draw of the operator's tools. Each of them has a generator of its own.

#include "tests/simulation/combined/plan.h"

namespace warren::simulation::combined {

void draw_operators_work(const Prng& prng, Plan& plan);

}  // namespace warren::simulation::combined
