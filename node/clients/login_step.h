#pragma once
// Repeats a step of a login while it meets an outage, such as a failing backend or an outdated
// catalogue.

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "node/broker/broker.h"
#include "node/broker/memory/client_rooms.h"
#include "node/clients/fault_response.h"

namespace warren::broker {

/// Owner: the callback for which the step waits. Nothing is called once `alive` has expired.
template <class T>
struct RepeatedLoginStep {
  using Done = std::function<void(Result<T>)>;

  Client& client;
  std::weak_ptr<char> alive;
  std::function<void(const Done&)> ask;  ///< makes one attempt
  Done done;                             ///< gets the result of the last attempt

  void run(std::optional<Millis> failing_since = {}) const {
    ask([step = *this, failing_since](Result<T> result) {
      if (step.alive.expired()) return;
      if (result || !step.wait_after(result.error(), failing_since)) step.done(std::move(result));
    });
  }

 private:
  bool wait_after(const Error& error, std::optional<Millis> failing_since) const {
    WaitingRequests& waiting = client.broker().clients().rooms().requests();
    const Millis now = client.broker().steady_ms(), since = failing_since.value_or(now);
    const Millis limit = std::min(waiting.limit_ms(), kBriefWaitMs);
    const FaultContext context{client.peer().name.empty(), false, since + limit - now,
                               WaitingRequests::has_room(client, 0)};
    if (response_to(error, context) != FaultResponse::wait) return false;
    waiting.add(client, {alive, [step = *this, since] { step.run(since); }, since, limit});
    return true;
  }
};

}  // namespace warren::broker
