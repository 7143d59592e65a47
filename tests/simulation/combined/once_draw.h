#pragma once
// Draws the features that store a message only once: atomic commits and deduplication windows.

#include "tests/simulation/combined/plan.h"

namespace warren::simulation::combined {

/// Adds a queue of jobs whose workers use transactions, and the queues for their results. No client
/// purges or deletes these queues and no limit drops from them, so each commit shows its effect.
void add_flow_with_commits(Prng& prng, Plan& plan);
/// Gives some durable queues a window, and makes their publishers set message ids.
void draw_deduplication_windows(Prng& prng, Plan& plan);
/// Lets some publishers stamp their attempts, and may add a flow whose workers publish jobs again.
/// Order: last, because the tools that recognise a message by its body must not see that flow.
void draw_repeating_clients(const Prng& original, Plan& plan);

}  // namespace warren::simulation::combined
