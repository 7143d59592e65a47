#pragma once
// Finds the queues and exchanges that may obey another policy here than on the old broker, because
// policies tie. Pure, and safe on any thread.

#include "node/migration/core/estate.h"
#include "node/migration/core/part.h"

namespace warren::migration {

/// `here` has the policies of this cluster as they are after the import.
void check_policy_ties(const Estate& estate, ExportedPolicies& here, Findings& findings);

}  // namespace warren::migration
