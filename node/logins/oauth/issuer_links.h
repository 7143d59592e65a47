#pragma once
// The parts of the node that fetching keys needs. They outlive the backend.

#include <functional>

#include "base/clock.h"
#include "base/log.h"

namespace warren::outbound {
class HttpClient;
}

namespace warren::logins {

struct IssuerLinks {
  outbound::HttpClient& http;
  const Clock& clock;
  Logger& log;
  /// Runs the work on the broker's thread after a delay.
  std::function<void(Millis, std::function<void()>)> after;
  /// Repeats the step in the slices of later turns, until it returns false.
  std::function<void(std::function<bool()>)> in_slices;
};

}  // namespace warren::logins
