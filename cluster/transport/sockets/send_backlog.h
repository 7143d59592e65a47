#pragma once
// Socket options for inter-node connections: how much unsent data the kernel buffers, and how long
// it waits for an acknowledgement. Private to cluster/transport.

#include <cstdint>
#include <string>

namespace warren::transport {

inline constexpr int kSendBacklogBytes = 128 << 10;

/// Makes the socket send without delay, and fail when data stays unacknowledged for ten seconds.
void send_promptly(int fd);

/// Limits the unsent data that the kernel buffers for the socket to `bytes`.
void hold_back(int fd, int bytes);

/// Limits the kernel's unsent data to kSendBacklogBytes on this process's connections to `address`.
/// The priority of lanes does not apply to bytes in the kernel, so on a slow link a heartbeat would
/// otherwise wait behind megabytes.
void shorten_backlog(const std::string& address, std::uint16_t port);

}  // namespace warren::transport
