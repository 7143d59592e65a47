#pragma once
// The consequences of an alteration that are not risks, in words. Pure.

#include "node/broker/alteration/planner.h"

namespace warren::broker {

/// Compares the effective settings of `before` with those of `plan.result`, and adds to
/// `plan.notes`.
void add_consequences(const metadata::QueueDef& before, const AlterationContext& context,
                      AlterationPlan& plan);

}  // namespace warren::broker
