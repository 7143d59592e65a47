#pragma once
// The findings of a plan that applications can notice. Pure, and safe on any thread.

#include "node/migration/core/part.h"
#include "node/migration/steps/plan.h"

namespace warren::migration {

/// The exchanges and bindings that send a message to other queues here than on the old broker.
Sentences find_changed_routes(const Estate& estate, const Target& target);
/// The queues for which each broker could grant an exclusive right at the same time.
Sentences find_exclusive_uses(const Estate& estate);
/// The queues whose messages a migration takes at once unless it is gradual.
Sentences find_drained_queues(const Estate& estate);

}  // namespace warren::migration
