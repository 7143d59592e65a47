#pragma once
// Opens a listening socket and accepts its connections. A thread with an event loop of Asio uses
// these functions through listener.h. Owner: any thread.

#include <cstdint>
#include <functional>
#include <string>

#include "base/result.h"

namespace warren::net {

/// The caller closes `fd`.
struct ListeningSocket {
  int fd{-1};
  std::uint16_t port{0};
};

/// An empty address and "::" stand for all addresses, also on a host without IPv6. The system
/// chooses the port if it is 0.
/// Errors: invalid_argument; already_exists if the port is taken; io. The text is only the reason.
Result<ListeningSocket> listen_on(const std::string& address, std::uint16_t port, int backlog);

/// Accepts a few of the waiting connections, and gives their non-blocking descriptors to `take`.
/// Returns false if descriptors or memory have run out, or `take` has returned false. The caller
/// then waits for kAcceptRestMs instead of spinning.
bool accept_some(int listening_fd, const std::function<bool(int fd)>& take);
inline constexpr int kAcceptRestMs = 200;

/// The time since the kernel last received data on a connected socket, or 0 if it does not say.
std::uint32_t ms_since_last_data(int fd);
/// The time since the kernel last sent data, which it does only while the peer reads. 0 if unknown.
std::uint32_t ms_since_last_send(int fd);

}  // namespace warren::net
