// A dead letter or a due delayed message moves to its target exactly once, and leaves its source.
#include <algorithm>

#include "tests/simulation/combined/checker/checker.h"

namespace warren::simulation::combined {
namespace {

/// A queue that is declared again is another target, and knows nothing of its predecessor.
bool remembers_transfer(const Evidence& evidence, QueueId target, const Message& message) {
  return !evidence.may_be_absent(target, {message.sent_at(), kNever});
}

/// The queue of a delayed exchange has only one copy while the cluster has only one node.
bool is_logged_by_exchange(const Evidence& evidence, const Message& message) {
  return message.is_persistent || !evidence.history.began_with_one_node;
}

/// A stalled node may write a delivery long after the queue has decided it.
bool may_have_been_held_up(const Evidence& evidence, const Delivery& delivery, Micros since) {
  const int node = evidence.history.connections[delivery.connection].node;
  return std::ranges::any_of(evidence.history.faults, [&](const Fault& fault) {
    return fault.kind == Fault::Kind::stall && fault.nodes.contains(node) &&
           fault.span.begin <= since && delivery.at <= fault.span.end + kTransit;
  });
}

void check_death(const Evidence& evidence, QueueId source, const Delivery& letter,
                 Verdict& verdict) {
  const std::size_t copies = copies_sent(evidence, source, letter.message);
  std::size_t acknowledged = 0;
  bool has_come_back = false;
  for (const Delivery* delivery : evidence.deliveries(source, letter.message)) {
    if (delivery->answer == Delivery::Answer::acknowledged &&
        evidence.reason_for_return(*delivery, kNever) == nullptr)
      ++acknowledged;
    has_come_back |= copies == 1 && delivery->at > letter.at + kClientLatency &&
                     !may_have_been_held_up(evidence, *delivery, letter.at);
  }
  // Without a limit, only a rejection kills a message, so that copy cannot be acknowledged later.
  if (has_come_back || (copies != 0 && acknowledged >= copies && !evidence.may_drop(source, {})))
    verdict.violations.emplace("dead-letter-is-final",
                               evidence.describe(source, letter.message) +
                                   evidence.describe(letter.queue, letter.message));
}

}  // namespace

bool is_transferred_once(const Evidence& evidence, QueueId queue, const Message& message) {
  if (evidence.restored_backup(queue) != nullptr || !remembers_transfer(evidence, queue, message))
    return false;
  const auto source = evidence.dead_letter_source(queue);
  if (!source) return message.delay != 0 && is_logged_by_exchange(evidence, message);
  return evidence.history.queues[*source].type != Queue::Type::non_durable &&
         !evidence.may_be_unlogged(*source, message) &&
         (message.delay == 0 || is_transferred_once(evidence, *source, message));
}

void check_dead_letters_are_final(const Evidence& evidence, Verdict& verdict) {
  for (const Delivery& letter : evidence.history.deliveries)
    if (const auto source = evidence.dead_letter_source(letter.queue);
        source &&
        is_transferred_once(evidence, letter.queue, evidence.history.messages[letter.message]))
      check_death(evidence, *source, letter, verdict);
}

}  // namespace warren::simulation::combined
