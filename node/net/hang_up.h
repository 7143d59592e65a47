#pragma once
// Asks the kernel whether a client has closed its socket, even if input is still unread.

#include "node/net/running_clock.h"

namespace warren::server {

/// Whether the peer has closed or reset the connection.
bool has_hung_up(int descriptor);
/// Whether the peer has hung up, and has sent nothing since the node woke from a recent stall. A
/// node without such a stall makes no system call.
bool has_hung_up_in_stall(int descriptor, const RunningClock& clock);

}  // namespace warren::server
