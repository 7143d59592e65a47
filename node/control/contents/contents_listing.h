#pragma once
// The control method list_contents: the durable queues of the cluster as their leaders see them, or
// those that have changed since an earlier call.

#include "node/control/admin.h"

namespace warren::server {

void list_contents(AdminCall& call);

}  // namespace warren::server
