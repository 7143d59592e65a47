#pragma once
// Lets the requests of one Caller wait for an outage to pass.

#include <functional>
#include <limits>
#include <optional>

#include "node/clients/fault_response.h"

namespace warren::broker {

class Caller;
struct Attempt;

/// Owner: its Caller.
class OutageWait {
 public:
  static constexpr Millis kNoOwnLimit = std::numeric_limits<Millis>::max();

  explicit OutageWait(const Caller& caller) : caller_(caller) {}

  /// For a protocol that reads nothing while a request waits. A request then waits no longer than
  /// `limit_ms`, and only briefly if the connection has other channels.
  void set_blocking(Millis limit_ms = kNoOwnLimit) { blocking_limit_ms_ = limit_ms; }
  /// Whether response_to() lets the request wait.
  bool admits(const Error& error, const Attempt& attempt) const;
  /// Calls `again` when the outage may have ended. Requires: admits().
  void repeat_later(const Error& error, Attempt attempt, std::function<void(Attempt)> again) const;

 private:
  Millis limit_ms() const;

  const Caller& caller_;
  std::optional<Millis> blocking_limit_ms_;
};

}  // namespace warren::broker
