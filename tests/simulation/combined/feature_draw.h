#pragma once
// The part of the draw that adds features to the queues and clients of a plan.

#include "tests/simulation/combined/plan.h"

namespace warren::simulation::combined {

/// Requires: the plan has its flows and its alterations.
void draw_features(Prng& prng, Plan& plan);
/// Adds the queues that backups are restored into, which get no other features.
void draw_backups(Prng& prng, Plan& plan);

}  // namespace warren::simulation::combined
