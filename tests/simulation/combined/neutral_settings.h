#pragma once
// The draw of the arguments and policy keys that must change no guarantee. The product's tables say
// which queues accept them, and which words they take.

#include "tests/simulation/combined/plan.h"

namespace warren::simulation::combined {

/// Requires: the plan has all its queues.
void draw_neutral_settings(Prng& prng, Plan& plan);

}  // namespace warren::simulation::combined
