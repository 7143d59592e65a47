#pragma once
// The control methods for a stream's offsets and for the lag of its readers.

#include "node/control/admin.h"

namespace warren::server {

void add_stream_position_methods(AdminTable& table);

}  // namespace warren::server
