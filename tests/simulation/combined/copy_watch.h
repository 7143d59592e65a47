#pragma once
// Records when queues have few copies, and which node has the only one.

#include "tests/simulation/combined/clients/client.h"

namespace warren::simulation::combined {

/// Reads the catalogues of all nodes ten times a second until the run ends.
void watch_copies(Site& site, History& history);

}  // namespace warren::simulation::combined
