#pragma once
// The control methods that list, cancel and release the messages of a delayed exchange.

#include "node/control/admin.h"

namespace warren::server {

void add_delayed_message_methods(AdminTable& table);

}  // namespace warren::server
