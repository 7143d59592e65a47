#pragma once
// Carries a plan of definitions out, and asks the queues on which a plan depends. Owner: the
// broker's thread.

#include <cstddef>
#include <functional>
#include <memory>
#include <vector>

#include "base/audit.h"
#include "node/broker/reconciliation/definitions_plan.h"

namespace warren::broker {

class Broker;

struct PlanRunHooks {
  /// The work ends when this returns false, which it must do once the broker is gone.
  std::function<bool()> goes_on;
  std::function<void(Result<void>)> done;
  std::function<void(std::size_t steps_done)> progress{};
};

/// Adds the answers of the queues' leaders to `use`.
void ask_occupancies(Broker& broker, std::vector<metadata::QueueUid> queues,
                     std::shared_ptr<ClientUse> use, PlanRunHooks hooks);

/// Stops at the first step that fails, and keeps the earlier ones. Without `force`, the steps that
/// alter or remove a queue check its state again.
/// Requires: check_plan() has passed. Errors: unavailable if a new plan may succeed.
void carry_out_plan(Broker& broker, std::shared_ptr<const DefinitionsPlan> plan, bool force,
                    const Actor& actor, PlanRunHooks hooks);

}  // namespace warren::broker
