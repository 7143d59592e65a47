#pragma once
// The control method restart_stream.

#include "node/control/admin.h"

namespace warren::server {

/// Holds a new election for the stream, or hands its leadership to `preferred_leader_node`. Answers
/// when the stream has a leader again.
void restart_stream(AdminCall& call);

}  // namespace warren::server
