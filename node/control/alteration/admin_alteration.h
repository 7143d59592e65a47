#pragma once
// The control method `alter_queue`. Owner: the loop's thread.

#include "node/control/admin.h"

namespace warren::server {

void add_alteration_methods(AdminTable& table);

}  // namespace warren::server
