#pragma once
// The risks and the other consequences of an alteration, in words. Pure.

#include "node/broker/alteration/planner.h"

namespace warren::broker {

/// Compares the effective settings of `before` with those of `plan.result`, and fills `plan.risks`
/// and `plan.notes`.
void add_consequences(const metadata::QueueDef& before, const AlterationContext& context,
                      AlterationPlan& plan);

}  // namespace warren::broker
