#pragma once
// The control methods that list recent events of the whole cluster, the newest first: the lines of
// the audit log, and the keys of unroutable messages.

#include "node/control/admin.h"

namespace warren::server {

void add_recent_event_methods(AdminTable& table);

}  // namespace warren::server
