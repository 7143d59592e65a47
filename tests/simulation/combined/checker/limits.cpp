// A queue obeys its limits and its pace from the operator's answer on, and not after their removal.
#include <algorithm>

#include "tests/simulation/combined/checker/checker.h"

namespace warren::simulation::combined {
namespace {

/// The deliveries that the queue must have decided within the span.
Deliveries decided_within(const Evidence& evidence, QueueId queue, Span span) {
  if (span.begin >= span.end) return {};
  const Span seen{evidence.in_flight(span.begin).end, span.end};
  Deliveries found;
  for (const Delivery* delivery : evidence.deliveries(queue))
    if (seen.contains({delivery->at, delivery->at})) found.push_back(delivery);
  return found;
}

void check_unacked(const Evidence& evidence, const Delivery& latest, std::size_t limit,
                   Verdict& verdict) {
  const auto is_held = [&](const Delivery* each) {
    return each->at <= latest.at && each->answered_at > latest.at &&
           !evidence.may_be_absent(latest.queue, {each->at, latest.at}) &&
           evidence.reason_for_return(*each, latest.at) == nullptr;
  };
  if (!is_held(&latest)) return;
  const auto held = std::ranges::count_if(evidence.deliveries(latest.queue), is_held);
  if (static_cast<std::size_t>(held) > limit)
    verdict.violations.emplace(
        "pace-is-kept", fmt::format("workers hold {} messages, and the limit is {}:{}", held, limit,
                                    evidence.describe(latest.queue, latest.message)));
}

/// A new or idle queue has one second's worth saved up. A fault can bunch deliveries on their way.
void check_rate(const Evidence& evidence, const Deliveries& deliveries, int rate,
                Verdict& verdict) {
  constexpr Micros kJitter = 200'000;
  for (std::size_t first = 0; first < deliveries.size(); ++first)
    for (std::size_t last = first + 1; last < deliveries.size(); ++last) {
      const Span span{deliveries[first]->at, deliveries[last]->at};
      const auto count = static_cast<std::int64_t>(last - first + 1);
      if (count * kSecond > (span.length() + kSecond + kJitter) * rate && evidence.is_calm(span) &&
          !evidence.may_be_absent(deliveries[last]->queue, span))
        verdict.violations.emplace(
            "pace-is-kept",
            fmt::format("{} deliveries since {}, and the rate is {}:{}", count,
                        time_text(span.begin), rate,
                        evidence.describe(deliveries[last]->queue, deliveries[last]->message)));
    }
}

void check_expiry(const Evidence& evidence, const Delivery& delivery, Span certain,
                  Verdict& verdict) {
  const Message& message = evidence.history.messages[delivery.message];
  const Micros expired_at = evidence.arrival_of(message).end + kTimeToLive;
  if (message.sent_at() >= certain.begin && message.publishes.size() == 1 &&
      delivery.at > expired_at + kTransit &&
      evidence.is_calm({delivery.at - kTransit, delivery.at}))
    verdict.violations.emplace("expired-is-not-delivered",
                               evidence.describe(delivery.queue, delivery.message));
}

void check_period(const Evidence& evidence, QueueId queue, const LimitPeriod& period,
                  Verdict& verdict) {
  const Limits& limits = period.limits;
  const Deliveries deliveries = decided_within(evidence, queue, period.certain);
  if (limits.deliveries_per_second != 0)
    check_rate(evidence, deliveries, limits.deliveries_per_second, verdict);
  for (const Delivery* delivery : deliveries) {
    if (limits.max_unacked != 0) check_unacked(evidence, *delivery, limits.max_unacked, verdict);
    if (limits.limit == Queue::Limit::time_to_live)
      check_expiry(evidence, *delivery, period.certain, verdict);
  }
}

void check_dead_letters(const Evidence& evidence, QueueId source, QueueId target,
                        Verdict& verdict) {
  if (!evidence.may_drop(source, {})) return;  // The rules for repetitions cover this queue.
  for (const Delivery* letter : evidence.deliveries(target)) {
    const Micros sent_at = evidence.history.messages[letter->message].sent_at();
    if (!evidence.may_drop(source, {sent_at, letter->at}) &&
        std::ranges::count(evidence.deliveries(source, letter->message), Delivery::Answer::rejected,
                           &Delivery::answer) == 0)
      verdict.violations.emplace("former-limit-is-gone",
                                 evidence.describe(target, letter->message));
  }
}

void check_retries(const Evidence& evidence, QueueId queue, Verdict& verdict) {
  const Micros delay = evidence.history.queues[queue].retry_delay;
  std::map<MessageId, const Delivery*> latest;
  for (const Delivery* delivery : evidence.deliveries(queue)) {
    const Delivery* previous = std::exchange(latest[delivery->message], delivery);
    if (previous != nullptr && previous->answer == Delivery::Answer::requeued &&
        evidence.history.messages[delivery->message].publishes.size() == 1 &&
        delivery->at + kClientLatency < previous->answered_at + delay &&
        evidence.is_calm({previous->at, delivery->at}))
      verdict.violations.emplace("retry-waits", evidence.describe(queue, delivery->message));
  }
}

void check_timeouts(const Evidence& evidence, QueueId queue, Verdict& verdict) {
  for (const Delivery* delivery : evidence.deliveries(queue)) {
    const Span overdue{delivery->at + kConsumerTimeout, evidence.released_at(*delivery)};
    if (overdue.end != kNever && evidence.longest_calm(overdue) > kLongestWait)
      verdict.violations.emplace("timeout-is-kept", evidence.describe(queue, delivery->message));
  }
}

}  // namespace

void check_limits(const Evidence& evidence, Verdict& verdict) {
  for (QueueId id = 0; id < evidence.history.queues.size(); ++id) {
    const Queue& queue = evidence.history.queues[id];
    for (const LimitPeriod& period : evidence.limit_periods(id))
      check_period(evidence, id, period, verdict);
    if (queue.dead_letter_queue)
      check_dead_letters(evidence, id, *queue.dead_letter_queue, verdict);
    if (queue.retry_delay != 0) check_retries(evidence, id, verdict);
    if (queue.has_consumer_timeout) check_timeouts(evidence, id, verdict);
  }
}

}  // namespace warren::simulation::combined
