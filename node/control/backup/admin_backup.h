#pragma once
// The control methods that `rabbitmqctl backup` needs besides reading and loading messages: the
// list of queues, the lines of the audit log, and the records of backups and restores.

#include "node/control/admin.h"

namespace warren::server {

void add_backup_methods(AdminTable& table);

}  // namespace warren::server
