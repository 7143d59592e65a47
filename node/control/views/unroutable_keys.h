#pragma once
// The control method that lists the last routing keys for which an exchange has found no queue.

#include "node/control/admin.h"

namespace warren::server {

void add_unroutable_key_methods(AdminTable& table);

}  // namespace warren::server
