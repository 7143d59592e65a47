#pragma once
// Gathers the facts about queues for the table of conditions, and has the control method that lists
// the queues for which a condition holds.

#include "node/control/admin.h"
#include "node/control/verdict/queue_checks.h"

namespace warren::server {

/// The facts about a queue that this node serves, apart from its faults, its damage and its ties.
QueueHealth health_of_queue(const AdminCall& call, const metadata::QueueDef& def);

void add_queue_problem_methods(AdminTable& table);

}  // namespace warren::server
