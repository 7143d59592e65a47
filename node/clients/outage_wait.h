#pragma once
// Lets the requests of one Caller wait for an outage to pass.

#include <functional>
#include <limits>

#include "node/clients/fault_response.h"

namespace warren::broker {

class Caller;
class Client;
struct Attempt;

/// Whether response_to() lets a login or a request wait, if its whole wait may take `limit_ms`.
bool may_wait_after(const Error& error, const Client& client, const Attempt& attempt,
                    Millis limit_ms);

/// Owner: its Caller.
class OutageWait {
 public:
  static constexpr Millis kNoOwnLimit = std::numeric_limits<Millis>::max();

  explicit OutageWait(const Caller& caller) : caller_(caller) {}

  /// Shortens the wait, for a protocol that answers no heartbeat meanwhile.
  void set_limit(Millis limit_ms) { own_limit_ms_ = limit_ms; }
  /// Whether response_to() lets the request wait.
  bool admits(const Error& error, const Attempt& attempt) const;
  /// Calls `again` when the outage may have ended. Requires: admits().
  void repeat_later(const Error& error, Attempt attempt, std::function<void(Attempt)> again) const;

 private:
  Millis limit_ms(const Error& error) const;

  const Caller& caller_;
  Millis own_limit_ms_{kNoOwnLimit};
};

}  // namespace warren::broker
