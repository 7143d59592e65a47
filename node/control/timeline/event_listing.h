#pragma once
// The control methods that list the timeline, and the one through which the members exchange it.

#include "node/control/admin.h"

namespace warren::server {

void add_timeline_methods(AdminTable& table);

}  // namespace warren::server
