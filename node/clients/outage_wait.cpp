#include "node/clients/outage_wait.h"

#include <algorithm>
#include <utility>

#include "base/error_cause.h"
#include "node/broker/definitions/admission.h"
#include "node/broker/memory/client_rooms.h"
#include "node/clients/caller.h"

namespace warren::broker {

Millis OutageWait::limit_ms() const {
  Broker& broker = caller_.broker();
  if (!check_primary(broker.catalogue())) return 0;  // a standby's refusal does not pass
  const Millis limit = broker.clients().rooms().requests().limit_ms();
  if (!blocking_limit_ms_) return limit;
  const bool has_other_channels = caller_.connection()->info().channels > 1;
  return std::min({limit, *blocking_limit_ms_, has_other_channels ? kBriefWaitMs : limit});
}

bool OutageWait::admits(const Error& error, const Attempt& attempt) const {
  if (caller_.connection() == nullptr || attempt.is_optional) return false;
  const Millis now = caller_.broker().steady_ms();
  const FaultContext context{caller_.asker().is_application, attempt.in_vain,
                             attempt.outage_since.value_or(now) + limit_ms() - now,
                             WaitingRequests::has_room(*caller_.connection(), attempt.kept_bytes)};
  return response_to(error, context) == FaultResponse::wait;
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
  const bool needs_majority =
      !access::is_backend_failure(error) && error.cause != Cause::queue_unreachable;
  caller_.broker().clients().rooms().requests().add(
      *caller_.connection(), {caller_.alive(), std::move(repeat), *attempt.outage_since, limit_ms(),
                              attempt.kept_bytes, needs_majority});
}

}  // namespace warren::broker
