#pragma once
// The control methods for queues that a fault has taken out of service, and what `explain` and the
// list of problems say about them. Owner: the loop's thread.

#include <string>
#include <vector>

#include "node/control/admin.h"

namespace warren::server {

/// Adds `retry_queue` and `fail_queue`.
void add_fault_methods(AdminTable& table);

/// Names each copy of the queue that is out of service with its cause, and then the remedies.
/// The result is empty if there is no such copy.
std::vector<std::string> fault_reasons(const AdminCall& call, const metadata::QueueDef& def);

}  // namespace warren::server
