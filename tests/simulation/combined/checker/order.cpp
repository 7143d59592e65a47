// The column "can be reordered" of the guarantees.
#include <algorithm>
#include <tuple>

#include "tests/simulation/combined/checker/checker.h"

namespace warren::simulation::combined {
namespace {

std::string describe_pair(const Evidence& evidence, const Delivery& first, const Delivery& second) {
  return evidence.describe(first.queue, first.message) +
         evidence.describe(second.queue, second.message);
}

/// Returns the class of messages among which the queue keeps the order, or nothing for a message
/// that was published with a priority while the priorities may have changed.
std::optional<int> order_class(const Evidence& evidence, QueueId id, const Message& message) {
  const History& history = evidence.history;
  const Queue& queue = history.queues[id];
  const bool may_have_priorities =
      queue.has_priorities || queue.is_altered ||
      (queue.type == Queue::Type::quorum && history.has_quorum_priorities);
  if (!may_have_priorities || !message.priority) return -1;
  for (const Alteration& alteration : history.alterations)
    if (alteration.queue == id &&
        evidence.arrival_of(message).overlaps(evidence.in_flight(alteration.sent_at)))
      return std::nullopt;
  return *message.priority;
}

/// A consumer gets the messages of one publishing connection and priority in their order, apart
/// from those that were repeated, returned, withheld or delayed, or that may have waited for a
/// binding.
void check_connection_order(const Evidence& evidence, QueueId queue, Verdict& verdict) {
  const bool has_changing_bindings =
      !evidence.absences(queue).empty() ||
      std::ranges::any_of(evidence.history.requests, [queue](const Request& request) {
        return request.queue == queue && request.kind == Request::Kind::unbind;
      });
  std::map<std::tuple<ConnectionId, ConnectionId, int>, const Delivery*> latest;
  for (const Delivery* delivery : evidence.deliveries(queue)) {
    const Message& message = evidence.history.messages[delivery->message];
    if (delivery->is_redelivered || message.publishes.size() > 1 || message.delay != 0 ||
        (has_changing_bindings && !message.wants_confirm))
      continue;
    const auto rank = order_class(evidence, queue, message);
    if (!rank) continue;
    const Delivery* previous = std::exchange(
        latest[{message.publishes[0].connection, delivery->connection, *rank}], delivery);
    if (previous != nullptr && previous->message > delivery->message)
      verdict.violations.emplace("publisher-order", describe_pair(evidence, *previous, *delivery));
  }
}

void check_priorities(const Evidence& evidence, QueueId queue, Verdict& verdict) {
  const auto& messages = evidence.history.messages;
  for (const Delivery* high : evidence.deliveries(queue)) {
    const Message& message = messages[high->message];
    if (high->is_redelivered || message.publishes.size() > 1) continue;
    const Span ready{evidence.arrival_of(message).end + kTransit, high->at - kTransit};
    for (const Delivery* low : evidence.deliveries(queue))
      if (!low->is_redelivered && ready.contains({low->at, low->at}) &&
          messages[low->message].priority.value_or(0) < message.priority.value_or(0) &&
          evidence.is_calm({low->at, high->at}))
        verdict.violations.emplace("priority-goes-first", describe_pair(evidence, *low, *high));
  }
}

/// The window that docs/develop/late-messages.md leaves.
Reason reason_for_late_copy(const Evidence& evidence, const Message& message) {
  if (message.is_deduplicated) return nullptr;
  for (const Publish& publish : message.publishes) {
    if (publish.confirmed_at != kNever ||
        evidence.was_stranded(publish.connection, publish.sent_at))
      continue;
    const Span first_second{publish.sent_at, publish.sent_at + kSecond};
    if (message.confirmed_at() < first_second.end) return "late by less than a second";
    for (const Fault* fault : evidence.faults_during(first_second)) {
      if (fault->kind == Fault::Kind::alarm) return "late after an alarm";
      if (fault->span.length() < kLinksBroken) return "on a link that has survived a fault";
    }
  }
  return nullptr;
}

void check_key_order(const Evidence& evidence, QueueId queue, Verdict& verdict) {
  const bool has_groups = evidence.history.queues[queue].has_message_groups;
  const bool has_window = evidence.history.queues[queue].group_window > 1;
  std::map<int, const Delivery*> latest;
  std::set<MessageId> seen;
  for (const Delivery* delivery : evidence.deliveries(queue)) {
    const Message& message = evidence.history.messages[delivery->message];
    if (!has_groups && (!message.is_from_mqtt || delivery->is_redelivered)) continue;
    // In a window, a returned message can come again after its successors.
    if (has_window && !seen.insert(delivery->message).second && delivery->is_redelivered) continue;
    const Delivery* previous = std::exchange(latest[message.key], delivery);
    if (previous == nullptr || evidence.may_be_absent(queue, {previous->at, delivery->at}))
      continue;
    if (previous->message > delivery->message) {
      if (const Reason reason = reason_for_late_copy(evidence, message))
        ++verdict.reasons[std::string("reordered: ") + reason];
      else
        verdict.violations.emplace("key-order", describe_pair(evidence, *previous, *delivery));
    }
  }
}

void check_key_holders(const Evidence& evidence, QueueId queue, Verdict& verdict) {
  std::map<int, std::vector<const Delivery*>> in_work;
  for (const Delivery* delivery : evidence.deliveries(queue)) {
    auto& held = in_work[evidence.history.messages[delivery->message].key];
    std::erase_if(held, [&](const Delivery* earlier) {
      return earlier->answered_at <= delivery->at ||
             evidence.may_be_absent(queue, {earlier->at, delivery->at}) ||
             evidence.reason_for_return(*earlier, delivery->at) != nullptr;
    });
    if (!held.empty() && (held.back()->connection != delivery->connection ||
                          std::ssize(held) >= evidence.history.queues[queue].group_window))
      verdict.violations.emplace("key-has-one-worker",
                                 describe_pair(evidence, *held.back(), *delivery));
    held.push_back(delivery);
  }
}

}  // namespace

void check_order(const Evidence& evidence, Verdict& verdict) {
  for (QueueId id = 0; id < evidence.history.queues.size(); ++id) {
    const Queue& queue = evidence.history.queues[id];
    if (queue.has_message_groups || queue.type == Queue::Type::mqtt_session)
      check_key_order(evidence, id, verdict);
    if (queue.has_message_groups) check_key_holders(evidence, id, verdict);
    if (queue.has_priorities && !queue.has_message_groups) check_priorities(evidence, id, verdict);
    if (!queue.has_message_groups && !evidence.dead_letter_source(id))
      check_connection_order(evidence, id, verdict);
  }
}

}  // namespace warren::simulation::combined
