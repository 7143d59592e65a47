#pragma once
// Records when queues have few copies, and which node has the only one.

#include "tests/simulation/combined/clients/client.h"

namespace warren::simulation::combined {

/// Reads the catalogues of all nodes ten times a second until the run ends.
void watch_copies(Site& site, History& history);
/// Reads them once. A fault needs this at its beginning, because a node that it ends cannot be
/// read later.
void record_copies(Site& site, History& history);

}  // namespace warren::simulation::combined
