#include "node/clients/outage_wait.h"

#include <algorithm>
#include <utility>

#include "base/error_cause.h"
#include "node/broker/definitions/admission.h"
#include "node/broker/memory/client_rooms.h"
#include "node/clients/caller.h"

namespace warren::broker {

bool may_wait_after(const Error& error, const Client& client, const Attempt& attempt,
                    Millis limit_ms) {
  const Millis now = client.broker().steady_ms();
  const FaultContext context{client.peer().name.empty(), attempt.in_vain,
                             attempt.outage_since.value_or(now) + limit_ms - now,
                             WaitingRequests::has_room(client, attempt.kept_bytes)};
  return response_to(error, context) == FaultResponse::wait;
}

Millis OutageWait::limit_ms(const Error& error) const {
  Broker& broker = caller_.broker();
  if (!check_primary(broker.catalogue())) return 0;  // a standby's refusal does not pass
  const Millis limit = broker.clients().rooms().requests().limit_ms();
  return std::min({limit, own_limit_ms_, error.cause == Cause::no_memory ? kBriefWaitMs : limit});
}

bool OutageWait::admits(const Error& error, const Attempt& attempt) const {
  if (caller_.connection() == nullptr || attempt.is_optional) return false;
  return may_wait_after(error, *caller_.connection(), attempt, limit_ms(error));
}

void OutageWait::repeat_later(const Error& error, Attempt attempt,
                              std::function<void(Attempt)> again) const {
  if (!attempt.outage_since) attempt.outage_since = caller_.broker().steady_ms();
  attempt.caught_up = attempt.in_vain = false;
  attempt.answers = 0;
  auto repeat = [&who = caller_.who(), attempt, again = std::move(again)] {
    if (who.remote) who.remote->forget_refusals();
    again(attempt);
  };
  const bool needs_majority = !access::is_backend_failure(error) &&
                              error.cause != Cause::queue_unreachable &&
                              error.cause != Cause::no_memory;
  caller_.broker().clients().rooms().requests().add(
      *caller_.connection(), {caller_.alive(), std::move(repeat), *attempt.outage_since,
                              limit_ms(error), attempt.kept_bytes, needs_majority});
  caller_.connection()->touch();  // The connection may be read again.
}

}  // namespace warren::broker
