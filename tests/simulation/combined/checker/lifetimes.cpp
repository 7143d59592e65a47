// A queue that ends by itself first sends its dead letters, and its end spares its successor.
#include <algorithm>

#include "tests/simulation/combined/checker/checker.h"

namespace warren::simulation::combined {
namespace {

Micros end_of(const Evidence& evidence, const Tenure& tenure) {
  return std::min(tenure.left_at, evidence.history.connections[tenure.connection].open.end);
}

/// The time from which the tenant has a queue of its own. After a socket has only been closed, a
/// declaration may still find the old queue, which then ends unless it gets a consumer in time.
Micros held_since(const Tenure& tenure) {
  return tenure.follows_answer ? tenure.bound_at : tenure.subscribed_at;
}

bool is_owed_to_tenant(const Evidence& evidence, const Tenure& tenure, const Message& message) {
  const Span arrival = evidence.arrival_of(message);
  const Span way{arrival.begin,
                 evidence.in_flight(std::max(arrival.end, tenure.subscribed_at)).end};
  if (!Span{held_since(tenure), end_of(evidence, tenure)}.contains(way)) return false;
  // While the queue's node is silent, only the memory of the publisher's node has the message.
  return evidence.is_calm({tenure.declared_at - kTransit, held_since(tenure)}) &&
         std::ranges::none_of(evidence.faults_during({tenure.declared_at, way.end}),
                              &Fault::ends_process);
}

Reason lost_with_tenant(const Evidence& evidence, QueueId queue, MessageId id) {
  if (const Deliveries deliveries = evidence.deliveries(queue, id); !deliveries.empty()) {
    const Delivery& last = *deliveries.back();
    if (last.answer != Delivery::Answer::rejected) return "unacknowledged when its queue ended";
    return evidence.is_calm({last.at, last.answered_at + kTransit})
               ? nullptr
               : "dead letter of a queue that ended in a fault";
  }
  for (const Tenure& tenure : evidence.history.tenures)
    if (tenure.queue == queue && is_owed_to_tenant(evidence, tenure, evidence.history.messages[id]))
      return nullptr;
  return "no consumer kept its queue";
}

/// Whether the queue cannot reach any target for longer than its end waits for dead letters.
bool cuts_only_copy_off(const Evidence& evidence, const Fault& fault, QueueId queue) {
  constexpr Micros kLetterPatience = 10 * kSecond;
  return fault.cuts_node_off() && fault.span.length() + kTransit >= kLetterPatience &&
         evidence.hits_only_copy(fault, queue, fault.span);
}

/// Whether the declaration is the only one that can have made the queue since its last end.
bool creates_queue(const Evidence& evidence, const Request& request) {
  Micros ended_at = 0;
  for (const Ending& ending : evidence.history.endings)
    if (ending.queue == request.queue && ending.at < request.sent_at) ended_at = ending.at;
  return std::ranges::none_of(evidence.history.requests, [&](const Request& other) {
    if (other.queue != request.queue || other.sent_at >= request.sent_at) return false;
    const auto effect = evidence.effect_of(other);
    return effect && effect->end >= ended_at;
  });
}

/// A message that expires before its queue becomes a dead letter, however late the node notices it.
Reason lost_with_expiry(const Evidence& evidence, QueueId queue, const Message& message) {
  const Span arrival = evidence.arrival_of(message);
  const Micros expired_at = arrival.end + kTimeToLive;
  // A declaration does not renew a quorum queue.
  const bool is_renewed = evidence.history.queues[queue].type != Queue::Type::quorum;
  const auto keeps_queue = [&](const Request& request) {
    return request.queue == queue && request.succeeded_at <= arrival.begin &&
           expired_at + kClientLatency < request.sent_at + kQueueExpiry &&
           evidence.is_calm({request.sent_at, request.succeeded_at}) &&
           (is_renewed || creates_queue(evidence, request));
  };
  if (std::ranges::none_of(evidence.history.requests, keeps_queue)) return "queue expired";
  if (evidence.history.is_operated) return nullptr;
  const QueueId target = evidence.history.queues[queue].dead_letter_queue.value_or(queue);
  for (const Fault* fault : evidence.faults_during({arrival.begin, expired_at + kTransit}))
    if (evidence.may_cost_majority(*fault, target) || cuts_only_copy_off(evidence, *fault, queue))
      return "dead letter of an expired queue whose target was unavailable";
  return nullptr;
}

void check_successor(const Evidence& evidence, const Tenure& tenure, Verdict& verdict) {
  const History& history = evidence.history;
  const Span whole{tenure.declared_at - kTransit, history.connections[tenure.connection].open.end};
  if (!tenure.failure.empty() && (tenure.follows_answer || tenure.subscribed_at != kNever) &&
      evidence.is_calm(whole))
    verdict.violations.emplace("successor-stays",
                               fmt::format("c{} declared {} at {}: {}", tenure.connection,
                                           history.queues[tenure.queue].name,
                                           time_text(tenure.declared_at), tenure.failure));
  if (history.queues[tenure.queue].lifetime != Queue::Lifetime::exclusive) return;
  for (const Delivery* delivery : evidence.deliveries(tenure.queue)) {
    const Message& message = history.messages[delivery->message];
    if (delivery->connection == tenure.connection && message.publishes.size() == 1 &&
        evidence.arrival_of(message).end < tenure.declared_at)
      verdict.violations.emplace("successor-is-empty",
                                 evidence.describe(tenure.queue, delivery->message));
  }
}

}  // namespace

Reason lost_with_temporary_queue(const Evidence& evidence, QueueId queue, MessageId message) {
  const Queue::Lifetime lifetime = evidence.history.queues[queue].lifetime;
  if (lifetime == Queue::Lifetime::permanent) return nullptr;
  // check_accounts() demands a reason for each end of such a queue.
  if (evidence.history.is_operated && lifetime == Queue::Lifetime::auto_delete)
    return "its last consumer left";
  return lifetime == Queue::Lifetime::expiring
             ? lost_with_expiry(evidence, queue, evidence.history.messages[message])
             : lost_with_tenant(evidence, queue, message);
}

void check_tenures(const Evidence& evidence, Verdict& verdict) {
  for (const Tenure& tenure : evidence.history.tenures) check_successor(evidence, tenure, verdict);
}

}  // namespace warren::simulation::combined
