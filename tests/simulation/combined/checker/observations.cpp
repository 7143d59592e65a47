// The listings and figures of a queue in a calm cluster agree with what its clients have seen.
#include <algorithm>

#include "tests/simulation/combined/checker/checker.h"

namespace warren::simulation::combined {
namespace {

Span with_transit(Span span) { return {span.begin - kTransit, span.end + kTransit}; }

bool was_surely_present(const Evidence& evidence, const Observation& seen, MessageId id) {
  const Message& message = evidence.history.messages[id];
  const Deliveries deliveries = evidence.deliveries(seen.queue, id);
  const Span around = with_transit(seen.span);
  if (deliveries.empty() || message.publishes.size() > 1 ||
      std::ranges::count(message.queues, seen.queue) == 0 ||
      evidence.arrival_of(message).end >= around.begin)
    return false;
  if (evidence.history.queues[seen.queue].type == Queue::Type::stream)
    return !evidence.may_pass_retention(seen.queue, message, seen.span.end);
  return deliveries.front()->at > around.end && !deliveries.front()->is_redelivered;
}

/// The highest number of the message's copies that the queue can have had.
std::size_t most_copies_present(const Evidence& evidence, const Observation& seen, MessageId id) {
  const Message& message = evidence.history.messages[id];
  const std::size_t sent =
      message.sent_at() > seen.span.end ? 0 : copies_sent(evidence, seen.queue, id);
  if (sent == 0 || evidence.history.queues[seen.queue].type == Queue::Type::stream) return sent;
  const auto is_settled = [&](const Delivery* delivery) {
    return delivery->answer == Delivery::Answer::acknowledged && !delivery->commit &&
           delivery->answered_at + kTransit < seen.span.begin &&
           evidence.reason_for_return(*delivery, kNever) == nullptr;
  };
  const auto settled = std::ranges::count_if(evidence.deliveries(seen.queue, id), is_settled);
  return sent - std::min(sent, static_cast<std::size_t>(settled));
}

void check_observed_messages(const Evidence& evidence, const Observation& seen, Verdict& verdict) {
  const History& history = evidence.history;
  std::size_t least = 0, most = 0;
  // A stream counts its offsets, including those that a retention has taken from under a backup.
  const Backup* restored = evidence.restored_backup(seen.queue);
  bool has_upper_bound =
      restored == nullptr || history.queues[restored->queue].retention == Queue::Retention::none;
  for (MessageId id = 0; id < history.messages.size(); ++id) {
    const bool is_exact = copies_sent(evidence, seen.queue, id) == 0 ||
                          has_only_sent_copies(evidence, seen.queue, history.messages[id]);
    const bool is_present = was_surely_present(evidence, seen, id);
    const std::size_t copies = most_copies_present(evidence, seen, id);
    if (seen.listed && (seen.listed->contains(id) ? is_exact && copies == 0 : is_present))
      verdict.violations.emplace(
          "listing-is-true",
          fmt::format("the listing at {} {}:{}", time_text(seen.span.end),
                      is_present ? "lacks" : "has", evidence.describe(seen.queue, id)));
    least += is_present ? 1 : 0;
    most += copies;
    has_upper_bound &= is_exact;
  }
  if (seen.messages && (*seen.messages < least || (has_upper_bound && *seen.messages > most)))
    verdict.violations.emplace("figures-are-true",
                               fmt::format("'{}' counts {} messages at {}, and has {} to {}",
                                           history.queues[seen.queue].name, *seen.messages,
                                           time_text(seen.span.end), least, most));
}

void check_observed_consumers(const Evidence& evidence, const Observation& seen,
                              std::size_t counted, Verdict& verdict) {
  const auto is_subscribed = [&seen](const Connection& connection) {
    return connection.consumes == seen.queue &&
           Span{connection.subscribed_at, connection.open.end}.contains(with_transit(seen.span));
  };
  const auto least = std::ranges::count_if(evidence.history.connections, is_subscribed);
  if (counted < static_cast<std::size_t>(least))
    verdict.violations.emplace("figures-are-true",
                               fmt::format("'{}' counts {} consumers at {}, and has {}",
                                           evidence.history.queues[seen.queue].name, counted,
                                           time_text(seen.span.end), least));
}

}  // namespace

void check_observations(const Evidence& evidence, Verdict& verdict) {
  for (const Observation& seen : evidence.history.observations) {
    if (!evidence.is_calm(with_transit(seen.span))) continue;
    if (seen.consumers)
      check_observed_consumers(evidence, seen, *seen.consumers, verdict);
    else
      check_observed_messages(evidence, seen, verdict);
  }
}

}  // namespace warren::simulation::combined
