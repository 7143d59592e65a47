#pragma once
// The control methods about federation links.

#include "node/control/admin.h"

namespace warren::server {

void add_federation_methods(AdminTable& table);

}  // namespace warren::server
