#pragma once
// Gives the steps of a plan that set or remove policies their risks for the existing queues. Pure.

#include "node/broker/reconciliation/definitions_plan.h"

namespace warren::broker {

/// Judges each queue of `before` whose policies are others in `after`. Its risks go to the steps of
/// the policies that it gains or loses. Queues with a uid from `new_from` on are not judged.
void add_policy_risks(DefinitionsPlan& plan, const metadata::Catalogue& before,
                      const metadata::Catalogue& after, Millis default_consumer_timeout,
                      metadata::QueueUid new_from = metadata::kOwnUids);

}  // namespace warren::broker
