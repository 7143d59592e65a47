#include "node/net/hang_up.h"

#include <poll.h>

#include "base/net/listening_socket.h"

namespace warren::server {

bool has_hung_up(int descriptor) {
  pollfd socket{descriptor, POLLRDHUP, 0};
  return ::poll(&socket, 1, 0) == 1;
}

bool has_hung_up_in_stall(int descriptor, const RunningClock& clock) {
  constexpr Millis kRecentMs = 60'000;
  constexpr Millis kKernelTickMs = 10;
  const auto awake_ms = clock.time_awake();
  return awake_ms && *awake_ms < kRecentMs && has_hung_up(descriptor) &&
         net::ms_since_last_data(descriptor) + kKernelTickMs >= *awake_ms;
}

}  // namespace warren::server
