// A message that the operator removes, moves or cancels stays gone, and a delayed one waits unless
// the operator releases it.
#include <algorithm>

#include "tests/simulation/combined/checker/checker.h"

namespace warren::simulation::combined {
namespace {

Micros first_seen_at(const History& history, MessageId message) {
  const auto found = std::ranges::find(history.deliveries, message, &Delivery::message);
  return found == history.deliveries.end() ? kNever : found->at;
}

/// Whether the target of a move may have had the copy, although no worker has seen it.
bool may_have_vanished(const Evidence& evidence, MessageId copy) {
  const History& history = evidence.history;
  const QueueId target = history.messages[copy].queues.front();
  const Span since{history.messages[copy].sent_at(), kNever};
  const auto purges = [&](const Request& request) {
    return request.queue == target && request.kind == Request::Kind::purge &&
           request.succeeded_at >= since.begin;
  };
  return history.queues[target].has_auto_ack || evidence.may_drop(target, since) ||
         evidence.may_be_absent(target, since) || std::ranges::any_of(history.requests, purges) ||
         was_taken_by_operator(evidence, target, copy);
}

/// A move that is not atomic removes its message only after the confirm of the copy.
bool may_have_acted(const Evidence& evidence, const Removal& removal) {
  if (!removal.copy || evidence.history.messages[*removal.copy].confirmed_at() != kNever)
    return true;
  return removal.is_atomic && (first_seen_at(evidence.history, *removal.copy) != kNever ||
                               may_have_vanished(evidence, *removal.copy));
}

void check_taken_message(const Evidence& evidence, const Removal& removal, QueueId queue,
                         Verdict& verdict) {
  const History& history = evidence.history;
  Micros gone_at = removal.succeeded_at;
  if ((removal.is_atomic || history.is_operated) && removal.copy)
    gone_at = std::min(gone_at, first_seen_at(history, *removal.copy));
  if (copies_sent(evidence, queue, removal.message) != 1 ||
      !has_only_sent_copies(evidence, queue, history.messages[removal.message]))
    return;
  const auto has_arrived = [&](const Removal& each) {
    return each.message == removal.message && each.queue == queue && each.copy &&
           first_seen_at(history, *each.copy) != kNever;
  };
  if (history.is_operated && std::ranges::count_if(history.removals, has_arrived) > 1)
    verdict.violations.emplace(
        "transfer-is-stored-once",
        "two moves have arrived:" + evidence.describe(queue, removal.message));
  for (const Delivery* delivery : evidence.deliveries(queue, removal.message))
    if (delivery->at > evidence.in_flight(gone_at).end)
      verdict.violations.emplace("taken-stays-gone",
                                 fmt::format("the operator took it by {}:{}", time_text(gone_at),
                                             evidence.describe(queue, removal.message)));
}

}  // namespace

bool has_only_sent_copies(const Evidence& evidence, QueueId queue, const Message& message) {
  return (message.delay == 0 && !evidence.dead_letter_source(queue)) ||
         is_transferred_once(evidence, queue, message);
}

bool was_taken_by_operator(const Evidence& evidence, QueueId queue, MessageId message) {
  return std::ranges::any_of(evidence.history.removals, [&](const Removal& removal) {
    return removal.message == message && removal.queue.value_or(queue) == queue &&
           may_have_acted(evidence, removal);
  });
}

void check_removals(const Evidence& evidence, Verdict& verdict) {
  const History& history = evidence.history;
  for (const Removal& removal : history.removals) {
    const Message& message = history.messages[removal.message];
    if (removal.queue)
      check_taken_message(evidence, removal, *removal.queue, verdict);
    else if (removal.succeeded_at != kNever && message.publishes.size() == 1 &&
             first_seen_at(history, removal.message) != kNever)
      verdict.violations.emplace("cancelled-is-not-routed",
                                 evidence.describe(message.queues.front(), removal.message));
  }
  for (const Delivery& delivery : history.deliveries)
    if (const Message& message = history.messages[delivery.message];
        delivery.at + kClientLatency <
        std::min(message.sent_at() + message.delay, message.released_at))
      verdict.violations.emplace("delay-is-kept",
                                 evidence.describe(delivery.queue, delivery.message));
}

}  // namespace warren::simulation::combined
