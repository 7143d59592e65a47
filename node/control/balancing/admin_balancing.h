#pragma once
// The control methods that show and steer the balancing of the cluster. Owner: the loop's thread.

#include "node/control/admin.h"

namespace warren::server {

void add_balancing_methods(AdminTable& table);

}  // namespace warren::server
