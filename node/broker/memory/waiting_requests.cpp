#include "node/broker/memory/waiting_requests.h"

#include <algorithm>
#include <utility>

#include "base/bound.h"
#include "base/plumbing/probe.h"
#include "node/broker/broker.h"
#include "node/broker/memory/object_costs.h"

namespace warren::broker {

namespace {

constexpr Millis kRepeatPauseLeastMs = 100;
constexpr Bound<Millis> kRepeatPauseMaxMs{"pause of a waiting request", 2'000, kRepeatPauseLeastMs};

/// The callbacks hold the arguments in several copies, some of them decoded.
std::int64_t waiting_request_cost(std::size_t kept_bytes) {
  constexpr std::size_t kFixed = 2 << 10, kFactor = 8;
  return static_cast<std::int64_t>(kFixed + kFactor * kept_bytes);
}

}  // namespace

bool WaitingRequests::has_room(const Client& client, std::size_t kept_bytes) {
  return check_object_room(client, "request", waiting_request_cost(kept_bytes)).has_value();
}

void WaitingRequests::add(Client& client, Request request) {
  count_objects(client, waiting_request_cost(request.kept_bytes));
  const Millis now = broker_.steady_ms(), waited = now - request.since;
  const Millis pause = std::min<Millis>({waited / 2, request.limit_ms - waited, kRepeatPauseMaxMs});
  by_due_time_.emplace(now + std::max(pause, kRepeatPauseLeastMs),
                       Entry{client.id(), std::move(request)});
  clients_.insert(client.id());
}

bool WaitingRequests::has_due(Millis now) const {
  return !by_due_time_.empty() && by_due_time_.begin()->first <= now;
}

void WaitingRequests::tick() {
  const Millis now = broker_.steady_ms();
  if (!has_due(now)) return;
  broker_.env().in_slices("waiting_requests", [this, now] {
    if (has_due(now)) repeat_first();
    return has_due(now);
  });
}

void WaitingRequests::repeat_first() {
  auto entry = by_due_time_.extract(by_due_time_.begin());
  clients_.erase(clients_.find(entry.mapped().client));
  Client* client = broker_.clients().find(entry.mapped().client);
  if (client == nullptr) return;
  Request& request = entry.mapped().request;
  count_objects(*client, -waiting_request_cost(request.kept_bytes));
  if (request.alive.expired()) return;
  if (request.needs_majority && broker_.env().lacks_majority() &&
      broker_.steady_ms() - request.since < request.limit_ms)
    return add(*client, std::move(request));
  WARREN_PROBE("a request is repeated after its wait");
  request.repeat();
}

}  // namespace warren::broker
