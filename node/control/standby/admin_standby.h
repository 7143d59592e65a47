#pragma once
// The control methods behind `rabbitmqctl standby`.

#include "node/control/admin.h"

namespace warren::server {

/// Requires: the table has the methods that change a queue's messages. A passive cluster refuses
/// those from then on.
void add_standby_methods(AdminTable& table);

}  // namespace warren::server
