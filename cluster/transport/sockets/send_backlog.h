#pragma once
// How the kernel treats connections between nodes: what it holds back, how long it waits for an
// answer. Private to cluster/transport.

#include <cstdint>
#include <string>

namespace warren::transport {

inline constexpr int kSendBacklogBytes = 128 << 10;

/// What is written goes at once; when nobody takes it for ten seconds, the connection is broken.
void send_promptly(int fd);

/// The kernel takes no more than that ahead of what it can send.
void hold_back(int fd, int bytes);

/// On this process' connections to `address` the kernel takes no more than that ahead of what it
/// can send: the lanes' precedence ends where bytes are in its hands, and on a slow link a
/// heartbeat would wait behind megabytes.
void shorten_backlog(const std::string& address, std::uint16_t port);

}  // namespace warren::transport
