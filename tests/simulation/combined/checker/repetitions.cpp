// The column "can be doubled" of the guarantees, and deliveries that must not happen at all.
#include <algorithm>

#include "tests/simulation/combined/checker/checker.h"

namespace warren::simulation::combined {
namespace {

/// A queue that logs no transient messages forgets in a crash which publishes it has taken.
bool is_sent_again_after_crash(const Evidence& evidence, QueueId queue, const Message& message) {
  const Span arrival = evidence.arrival_of(message);
  const auto interrupts = [&](const Fault& fault) {
    return fault.ends_process() && fault.span.overlaps({message.sent_at(), arrival.end}) &&
           evidence.hits_only_copy(fault, queue, {message.sent_at(), fault.span.end});
  };
  return !message.commit && evidence.may_be_unlogged(queue, message) &&
         std::ranges::any_of(evidence.history.faults, interrupts);
}

Reason doubled_by_broker(const Evidence& evidence, const Delivery& delivery) {
  const Message& message = evidence.history.messages[delivery.message];
  if (is_sent_again_after_crash(evidence, delivery.queue, message))
    return "transient, and repeated by its node after a crash of the only copy";
  if (evidence.is_calm({message.sent_at(), delivery.at}) ||
      evidence.restored_backup(delivery.queue) ||
      is_transferred_once(evidence, delivery.queue, message))
    return nullptr;
  if (evidence.dead_letter_source(delivery.queue)) return "dead letter on its way in a fault";
  return message.delay != 0 ? "delayed message routed in a fault" : nullptr;
}

/// Names the most specific promise that a further copy of the message breaks.
const char* invariant_against_copy(const Evidence& evidence, const Delivery& delivery) {
  const Message& message = evidence.history.messages[delivery.message];
  if (is_transferred_once(evidence, delivery.queue, message)) return "transfer-is-stored-once";
  if (delivery.is_redelivered) return "repetition-has-a-reason";
  if (message.commit) return "result-is-stored-once";
  return evidence.has_window_for(delivery.queue, message) && message.publishes.size() > 1
             ? "window-drops-repetition"
             : "repetition-has-a-reason";
}

/// Each delivery needs a copy of its own, or an earlier delivery that may have returned.
void check_copies(const Evidence& evidence, QueueId queue, MessageId id, Verdict& verdict) {
  const std::size_t copies = copies_sent(evidence, queue, id);
  std::size_t used = 0, unmarked = 0;
  Deliveries earlier;
  for (const Delivery* delivery : evidence.deliveries(queue, id)) {
    Reason reason = nullptr;
    const auto returned = std::ranges::find_if(earlier, [&](const Delivery* each) {
      reason = evidence.reason_for_return(*each, delivery->at);
      return reason != nullptr;
    });
    if (returned != earlier.end()) {
      earlier.erase(returned);
    } else if (copies == 0) {
      verdict.violations.emplace("delivery-was-routed", evidence.describe(queue, id));
      return;
    } else if (++used > 1) {
      reason = used <= copies ? "sent again by a client" : doubled_by_broker(evidence, *delivery);
      if (!reason)
        verdict.violations.emplace(invariant_against_copy(evidence, *delivery),
                                   evidence.describe(queue, id));
    }
    earlier.push_back(delivery);
    if (reason) ++verdict.reasons[std::string("doubled: ") + reason];
    if (!delivery->is_redelivered && ++unmarked > copies && !doubled_by_broker(evidence, *delivery))
      verdict.violations.emplace("repetition-is-marked", evidence.describe(queue, id));
  }
}

void check_choice(const Evidence& evidence, MessageId id, Verdict& verdict) {
  const Message& message = evidence.history.messages[id];
  const auto reached = std::ranges::count_if(
      message.queues, [&](QueueId queue) { return !evidence.deliveries(queue, id).empty(); });
  if (reached > std::ssize(message.publishes))
    verdict.violations.emplace("delivery-was-routed", "the exchange chose several queues:" +
                                                          evidence.describe(message.queues[0], id));
}

void check_removal(const Evidence& evidence, const Request& request, Verdict& verdict) {
  const Micros flushed_at = evidence.in_flight(request.succeeded_at).end;
  for (const Delivery* delivery : evidence.deliveries(request.queue)) {
    const Message& message = evidence.history.messages[delivery->message];
    if (delivery->at > flushed_at && !delivery->is_redelivered && message.delay == 0 &&
        !message.is_deduplicated && message.publishes.size() == 1 &&
        message.confirmed_at() < request.sent_at)
      verdict.violations.emplace(
          "removed-stays-removed",
          fmt::format("the queue was emptied at {}:{}", time_text(request.succeeded_at),
                      evidence.describe(request.queue, delivery->message)));
  }
}

}  // namespace

std::size_t copies_sent(const Evidence& evidence, QueueId queue, MessageId id) {
  const Message& message = evidence.history.messages[id];
  if (const Backup* backup = evidence.restored_backup(queue)) return backup->messages.count(id);
  const auto source = evidence.dead_letter_source(queue);
  if (!source && std::ranges::count(message.queues, queue) == 0) return 0;
  if (!source) return publishes_stored(evidence, queue, message);
  const std::size_t in_source = copies_sent(evidence, *source, id);
  if (evidence.may_drop(*source, {})) return in_source;
  const auto rejections = static_cast<std::size_t>(std::ranges::count(
      evidence.deliveries(*source, id), Delivery::Answer::rejected, &Delivery::answer));
  // A copy dies only once, also if a worker has rejected it again after a lost rejection.
  return is_transferred_once(evidence, queue, message) ? std::min(rejections, in_source)
                                                       : rejections;
}

void check_repetitions(const Evidence& evidence, Verdict& verdict) {
  const History& history = evidence.history;
  std::set<std::pair<QueueId, MessageId>> checked;
  for (const Delivery& delivery : history.deliveries)
    if (checked.emplace(delivery.queue, delivery.message).second)
      check_copies(evidence, delivery.queue, delivery.message, verdict);
  for (MessageId id = 0; id < history.messages.size(); ++id)
    if (history.messages[id].goes_to_one_queue) check_choice(evidence, id, verdict);
  for (const Request& request : history.requests)
    if (request.kind == Request::Kind::purge || request.kind == Request::Kind::delete_queue)
      check_removal(evidence, request, verdict);
}

}  // namespace warren::simulation::combined
