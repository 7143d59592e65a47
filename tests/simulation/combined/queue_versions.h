#pragma once
// The arguments of a queue in each version of its application. The first declaration uses version
// 0.

#include "base/field_table.h"
#include "tests/simulation/combined/plan.h"

namespace warren::simulation::combined {

inline constexpr int kQueueVersions = 4;

/// Odd versions swap classic and quorum.
Queue::Type type_in_version(const Queue& queue, int version);
FieldTable queue_arguments(const History& history, const Flow& flow, const Queue& queue,
                           int version = 0);

}  // namespace warren::simulation::combined
