#pragma once
// Gathers what this node knows of a queue that lives here, for queue_reasons.

#include "node/control/admin.h"
#include "node/stats/queue_reasons.h"

namespace warren::server {

QueueFacts facts_of(const AdminCall& call, const broker::ServedQueue& queue);

/// A line for each of the first targets that the messages in the queue's outbox wait for.
std::vector<std::string> debt_notes(const AdminCall& call, metadata::QueueUid uid);

}  // namespace warren::server
