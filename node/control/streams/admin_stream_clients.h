#pragma once
// The control methods for the clients of the stream protocol: their publishers and consumers, and
// what a stream has stored for them.

#include "node/control/admin.h"

namespace warren::server {

void add_stream_client_methods(AdminTable& table);

}  // namespace warren::server
