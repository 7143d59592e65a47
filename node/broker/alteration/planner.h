#pragma once
// Decides whether a queue can be altered as requested, and what would follow. Pure.

#include <cstdint>

#include "node/broker/alteration/alteration.h"
#include "node/broker/policies/policy.h"

namespace warren::broker {

/// The state of the queue on its leader.
struct QueueOccupancy {
  bool has_priorities{false};  ///< it may hold messages that were published with a priority
  bool has_consumers{false};
  bool has_exclusive_consumer{false};
  bool has_auto_ack_consumer{false};  ///< known only if depends_on_acknowledgements()
  bool has_messages{false};
};

struct AlterationContext {
  const metadata::Catalogue& catalogue;
  /// They differ if a policy applies to only one of the queue types.
  AppliedPolicies policies_before{}, policies_after{};
  std::int64_t now_ms{0};  ///< wall time
  QueueOccupancy occupancy{};
  Millis default_consumer_timeout{0};  ///< the node's setting
};

/// The queue with the requested type and arguments, which are not validated. The caller checks the
/// user's rights against it.
metadata::QueueDef altered_definition(const metadata::QueueDef& queue, const Alteration& request);

/// Whether the plan depends on AlterationContext::occupancy.
bool depends_on_occupancy(const metadata::QueueDef& before, const metadata::QueueDef& after);
bool depends_on_acknowledgements(const metadata::QueueDef& before, const metadata::QueueDef& after);

/// The risks of a change to `altered`, whose arguments need not be valid.
std::vector<QueueRisk> risks_of_alteration(const metadata::QueueDef& queue,
                                           const metadata::QueueDef& altered,
                                           const AlterationContext& context);

AlterationPlan plan_alteration(const metadata::QueueDef& queue, const Alteration& request,
                               const AlterationContext& context);

/// The change of type and arguments after which the queue matches the declaration.
Alteration alteration_towards(const metadata::QueueDef& queue, const metadata::QueueDef& requested);

}  // namespace warren::broker
