#pragma once
// The control method `peek`, which shows a message without removing it.

#include "node/control/admin.h"

namespace warren::server {

void add_peek_methods(AdminTable& table);

}  // namespace warren::server
