#pragma once
// The control method that finds the running queues which need an operator.

#include "node/control/admin.h"

namespace warren::server {

void add_queue_problem_methods(AdminTable& table);

}  // namespace warren::server
