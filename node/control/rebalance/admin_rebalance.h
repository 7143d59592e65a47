#pragma once
// The control methods that spread the leaders of queues evenly. Owner: the loop's thread.

#include "node/control/admin.h"

namespace warren::server {

void add_rebalance_methods(AdminTable& table);

}  // namespace warren::server
