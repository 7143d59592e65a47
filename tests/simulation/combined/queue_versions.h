#pragma once
// The arguments of a queue in each version of its application, and its policy. The first
// declaration uses version 0.

#include "base/field_table.h"
#include "cluster/metadata/types.h"
#include "tests/simulation/combined/plan.h"

namespace warren::simulation::combined {

inline constexpr int kQueueVersions = 4;

/// Odd versions swap classic and quorum.
Queue::Type type_in_version(const Queue& queue, int version);
inline bool lifts_limit(int version) { return version == 2; }
metadata::QueueType declared_type(Queue::Type type);
FieldTable queue_arguments(const Plan& plan, QueueId queue, int version = 0);
/// The definition of the queue's policy while the operator gives it these limits.
boost::json::object queue_policy(const Plan& plan, QueueId queue, bool is_operator,
                                 const Limits& limits = {});

}  // namespace warren::simulation::combined
