#pragma once
// The control methods of `rabbitmqctl migrate`.

#include "node/control/admin.h"

namespace warren::server {

void add_migration_methods(AdminTable& table);

}  // namespace warren::server
