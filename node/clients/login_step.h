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
#include "node/clients/caller.h"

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
    const Millis since = failing_since.value_or(client.broker().steady_ms());
    const Millis limit = std::min(waiting.limit_ms(), kBriefWaitMs);
    if (!may_wait_after(error, client, {.outage_since = since}, limit)) return false;
    waiting.add(client, {alive, [step = *this, since] { step.run(since); }, since, limit});
    return true;
  }
};

}  // namespace warren::broker
