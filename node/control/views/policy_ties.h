#pragma once
// The control method that finds the queues and exchanges for which policies tie.

#include "node/control/admin.h"

namespace warren::server {

void add_policy_tie_methods(AdminTable& table);

}  // namespace warren::server
