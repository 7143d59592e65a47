// A queue with a deduplication window drops the repetitions of a message, and nothing else.
#include <algorithm>

#include "tests/simulation/combined/checker/checker.h"

namespace warren::simulation::combined {
namespace {

/// The time during which any publish of the message can have been stored.
Span span_of_publishes(const Evidence& evidence, const Message& message) {
  Span span{message.sent_at(), message.sent_at()};
  for (const Publish& publish : message.publishes) {
    const Micros given_up_at =
        std::min(publish.refused_at, evidence.history.connections[publish.connection].open.end);
    span.end =
        std::max(span.end, publish.confirmed_at != kNever ? publish.confirmed_at
                                                          : evidence.in_flight(given_up_at).end);
  }
  if (message.delay != 0) span.end = evidence.in_flight(span.end + message.delay).end;
  return span;
}

/// Whether the first two publishes were both confirmed, and the second is exempt from any window.
bool is_repetition_owed(const Evidence& evidence, QueueId queue, const Message& message) {
  const Publish &first = message.publishes[0], &second = message.publishes[1];
  if (first.confirmed_at == kNever || second.confirmed_at == kNever) return false;
  if (!evidence.has_window_for(queue, message)) return true;
  // A queue forgets its fingerprints in generations, so one may last for two windows.
  return second.sent_at - first.confirmed_at >
             2 * evidence.history.queues[queue].deduplication_window + kTransit + message.delay &&
         evidence.is_calm({first.sent_at, second.confirmed_at + message.delay});
}

/// Whether only a worker's answer can take the message out of the queue.
bool keeps_each_copy(const Evidence& evidence, QueueId id, const Message& message) {
  const Queue& queue = evidence.history.queues[id];
  const auto removes = [id](const Request& request) {
    return request.queue == id && request.kind != Request::Kind::declare;
  };
  return !message.goes_to_one_queue && !message.is_deduplicated && !queue.has_auto_ack &&
         !evidence.may_be_unlogged(id, message) && !evidence.may_drop(id, {}) &&
         !evidence.may_be_absent(id, {}) && !evidence.may_pass_retention(id, message, kNever) &&
         std::ranges::none_of(evidence.history.requests, removes);
}

/// Whether a calm node had the first publish when its client left, so that the queue must store it
/// as well as the repetition. A client of MQTT may take its session over, which voids that input.
/// A stream drops the repetition of a named publisher.
bool is_last_input_owed(const Evidence& evidence, QueueId queue, const Message& message) {
  const Publish& first = message.publishes[0];
  const Span way = evidence.in_flight(first.sent_at);
  const auto may_fail = [&](QueueId each) {
    return evidence.may_refuse(each, way) ||
           (evidence.history.queues[each].lifetime == Queue::Lifetime::permanent &&
            evidence.may_be_absent(each, way));
  };
  return first.confirmed_at == kNever && first.refused_at == kNever && evidence.is_calm(way) &&
         !message.is_from_mqtt && !message.has_named_publisher &&
         !evidence.has_window_for(queue, message) && std::ranges::none_of(message.queues, may_fail);
}

/// The next leader of an exchange that deduplicates may route a message again. A queue recognises
/// that repetition, unless it has been declared anew meanwhile.
std::size_t routes_to_successors(const Evidence& evidence, QueueId queue, const Message& message) {
  const History& history = evidence.history;
  const Span arrival = evidence.arrival_of(message);
  const auto is_new = [&](const Tenure& tenure) {
    const Micros bound_at =
        std::min(tenure.bound_at, history.connections[tenure.connection].open.end);
    return tenure.queue == queue && arrival.overlaps({tenure.declared_at, bound_at});
  };
  const bool has_tenants = std::ranges::count(history.tenures, queue, &Tenure::queue) != 0;
  const bool may_have_successor = has_tenants ? std::ranges::any_of(history.tenures, is_new)
                                              : evidence.may_be_absent(queue, arrival);
  return may_have_successor ? evidence.faults_during(arrival).size() : 0;
}

}  // namespace

std::size_t publishes_stored(const Evidence& evidence, QueueId queue, const Message& message) {
  if (message.is_deduplicated) return 1 + routes_to_successors(evidence, queue, message);
  const std::vector<Publish>& publishes = message.publishes;
  if (publishes.size() == 1 || !evidence.has_window_for(queue, message)) return publishes.size();
  const Span span = span_of_publishes(evidence, message);
  if (span.length() + kTransit > evidence.history.queues[queue].deduplication_window ||
      evidence.may_be_absent(queue, span) || evidence.may_be_unlogged(queue, message))
    return publishes.size();
  return 1;
}

void check_windows(const Evidence& evidence, Verdict& verdict) {
  for (MessageId id = 0; id < evidence.history.messages.size(); ++id) {
    const Message& message = evidence.history.messages[id];
    if (message.publishes.size() < 2) continue;
    for (const QueueId queue : message.queues) {
      if (std::ranges::count_if(evidence.deliveries(queue, id), &Delivery::is_final) >= 2 ||
          !keeps_each_copy(evidence, queue, message) || was_taken_by_operator(evidence, queue, id))
        continue;
      if (is_repetition_owed(evidence, queue, message))
        verdict.violations.emplace("exempt-repetition-arrives", evidence.describe(queue, id));
      if (is_last_input_owed(evidence, queue, message))
        verdict.violations.emplace("last-input-is-handled", evidence.describe(queue, id));
    }
  }
}

}  // namespace warren::simulation::combined
