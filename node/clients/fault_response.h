#pragma once
// Decides for all protocols whether a failed login or request waits, or what it closes. Pure.

#include <cstdint>

#include "base/clock.h"
#include "base/result.h"

namespace warren::broker {

/// The longest wait of a login, and of a request for which the node lacks memory. The
/// Java client gives a login five seconds.
inline constexpr Millis kBriefWaitMs = 3'000;

enum class FaultResponse : std::uint8_t {
  wait,              ///< the request is repeated later, with all its checks
  close_channel,     ///< an ordinary refusal: of the channel, the link or only the request
  close_connection,  ///< the client is told of an outage, from which libraries recover
};

/// With the defaults for the time and the memory, the request cannot wait.
struct FaultContext {
  bool is_application{true};    ///< as in Asker
  bool catch_up_failed{false};  ///< the cluster may know a name that this node does not
  Millis time_left_ms{0};
  bool has_memory{false};
};

FaultResponse response_to(const Error& error, const FaultContext& context);
/// Whether an application's request that has failed with this error has met an outage.
inline bool is_outage(const Error& error) {
  return response_to(error, {}) == FaultResponse::close_connection;
}

}  // namespace warren::broker
