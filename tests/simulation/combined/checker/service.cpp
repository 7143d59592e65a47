// A cluster without faults keeps its workers busy and confirms its publishes, also while queues
// move.
#include <algorithm>
#include <iterator>

#include "tests/simulation/combined/checker/checker.h"

namespace warren::simulation::combined {
namespace {

struct IdleTime {
  ConnectionId worker;
  Span span;
};

/// The long spans in which a subscribed worker held no message.
std::vector<IdleTime> idle_times(const Evidence& evidence, QueueId queue) {
  std::vector<IdleTime> times;
  for (ConnectionId id = 0; id < evidence.history.connections.size(); ++id) {
    const Connection& connection = evidence.history.connections[id];
    if (connection.consumes != queue) continue;
    Micros since = connection.subscribed_at;
    const auto note_until = [&](Micros end) {
      if (end - since > kLongestWait) times.push_back({id, {since, end}});
    };
    for (const Delivery* delivery : evidence.deliveries(queue)) {
      if (delivery->connection != id) continue;
      note_until(delivery->at);
      since = std::max(since, evidence.settled_at(*delivery));
    }
    note_until(connection.open.end);
  }
  return times;
}

/// Whether a free key went to a worker that held more messages than `worker` did, or a worker with
/// other keys had its window filled while `worker` held nothing.
bool was_passed_over(const Evidence& evidence, ConnectionId worker, const Delivery& delivery) {
  // The queue's leader decides a little earlier, and learns of acknowledgements a little later.
  const Span decision{delivery.at - 200'000, delivery.at + 10'000};
  const History& history = evidence.history;
  std::size_t surely_with_receiver = 0, possibly_with_worker = 0;
  bool may_fill_window = false;
  for (const Delivery* other : evidence.deliveries(delivery.queue)) {
    const Span held{other->at, evidence.released_at(*other)};
    if (other == &delivery || !decision.overlaps({other->at, evidence.settled_at(*other)}))
      continue;
    if (other->connection == worker) ++possibly_with_worker;
    if (other->connection != delivery.connection) continue;
    if (history.messages[other->message].key == history.messages[delivery.message].key)
      may_fill_window = history.queues[delivery.queue].group_window > 1;
    else if (held.contains(decision))
      ++surely_with_receiver;
  }
  const std::size_t enough = may_fill_window ? 1 : history.connections[worker].prefetch;
  return history.connections[worker].subscribed_at < decision.begin && evidence.is_calm(decision) &&
         possibly_with_worker < std::min(enough, surely_with_receiver);
}

/// The times at which a worker may have had a suspect on trial, for which other suspects wait.
std::vector<Span> trial_times(const Evidence& evidence, QueueId queue) {
  std::vector<Span> times;
  if (evidence.history.queues[queue].limit != Queue::Limit::delivery_count) return times;
  for (const Delivery* delivery : evidence.deliveries(queue))
    if (delivery->is_redelivered) times.push_back({delivery->at, evidence.settled_at(*delivery)});
  return times;
}

/// The times at which a pace may have kept the queue from delivering, ordered by their beginnings.
std::vector<Span> paced_times(const Evidence& evidence, QueueId queue) {
  constexpr Micros kSettlement = 200'000;  // from a worker's answer until its place is free
  std::vector<Span> times = paused_times(evidence, queue);
  std::ranges::copy(trial_times(evidence, queue), std::back_inserter(times));
  const Deliveries& deliveries = evidence.deliveries(queue);
  for (const auto& [limits, possible, certain] : evidence.limit_periods(queue)) {
    if (limits.max_unacked == 0 && limits.deliveries_per_second == 0) continue;
    const auto add = [&times, within = possible](Span span) {
      if (span.overlaps(within))
        times.push_back({std::max(span.begin, within.begin), std::min(span.end, within.end)});
    };
    std::multiset<Micros> releases;
    for (const Delivery* delivery : deliveries) {
      if (limits.deliveries_per_second != 0)
        add({delivery->at, delivery->at + kSecond / limits.deliveries_per_second});
      if (limits.max_unacked == 0) continue;
      releases.insert(evidence.released_at(*delivery) + kSettlement);
      if (releases.size() > limits.max_unacked) releases.erase(releases.begin());
      if (releases.size() == limits.max_unacked && *releases.begin() > delivery->at)
        add({delivery->at, *releases.begin()});
    }
  }
  std::ranges::sort(times, {}, &Span::begin);
  return times;
}

/// The longest calm part of the span in which the queue had a free place.
Micros longest_free(const Evidence& evidence, const std::vector<Span>& paced, Span span) {
  Micros longest = 0;
  for (const Span each : paced) {
    if (!each.overlaps(span)) continue;
    longest = std::max(longest, evidence.longest_calm({span.begin, each.begin}));
    span.begin = std::max(span.begin, each.end);
  }
  return std::max(longest, evidence.longest_calm(span));
}

/// The time until which the queue keeps a delivered message from other workers. A commit in several
/// pieces that a fault has interrupted keeps its jobs until the queue gives it up.
Micros kept_until(const Evidence& evidence, const Delivery& delivery) {
  constexpr Micros kUntilGivenUp = 15 * kSecond;
  const Micros settled_at = evidence.settled_at(delivery);
  if (!delivery.commit) return settled_at;
  const Commit& commit = evidence.history.commits[*delivery.commit];
  if (commit.effect == Commit::Effect::whole || commit.settled.size() < 2 ||
      evidence.is_calm({commit.sent_at, settled_at + kTransit}))
    return settled_at;
  for (const Delivery* next : evidence.deliveries(delivery.queue, delivery.message))
    if (next->at > delivery.at) {
      const Span kept{settled_at, std::max(settled_at, next->at)};
      return evidence.longest_calm(kept) <= kUntilGivenUp + kLongestWait ? kept.end : settled_at;
    }
  return settled_at;
}

void check_workers(const Evidence& evidence, QueueId queue, Verdict& verdict) {
  const bool has_groups = evidence.history.queues[queue].has_message_groups;
  const std::vector<IdleTime> idle = idle_times(evidence, queue);
  const std::vector<Span> paced = paced_times(evidence, queue);
  const Micros retry_delay = evidence.history.queues[queue].retry_delay;
  std::map<std::size_t, Micros> released_at;  // by key, or by message in a plain queue
  for (const Delivery* delivery : evidence.deliveries(queue)) {
    const Message& message = evidence.history.messages[delivery->message];
    Micros& free_at =
        released_at[has_groups ? static_cast<std::size_t>(message.key) : delivery->message];
    const Micros stored_at = message.wants_confirm ? message.confirmed_at() : message.sent_at();
    const Micros ready_at =
        std::max(free_at, stored_at + message.delay) + (delivery->is_redelivered ? retry_delay : 0);
    free_at = std::max(free_at, kept_until(evidence, *delivery));
    for (const auto& [worker, span] : idle) {
      const Micros began_at = std::min(delivery->work_began_at, evidence.released_at(*delivery));
      const bool counts_buffer = has_groups && began_at - delivery->at > kLongestWait &&
                                 was_passed_over(evidence, worker, *delivery);
      const Micros taken_at = counts_buffer ? began_at : delivery->at;
      const Span both{std::max(ready_at, span.begin), std::min(taken_at, span.end)};
      if (both.length() > kLongestWait && longest_free(evidence, paced, both) > kLongestWait)
        verdict.violations.emplace(
            "no-idle-worker",
            fmt::format("c{} was idle from {} to {} beside:{}", worker, time_text(both.begin),
                        time_text(both.end), evidence.describe(queue, delivery->message)));
    }
  }
}

void check_poll(const Evidence& evidence, const EmptyPoll& poll, Verdict& verdict) {
  const Span around{poll.span.begin - kTransit, poll.span.end + kTransit};
  const auto is_paced = [around](const LimitPeriod& period) {
    return period.possible.overlaps(around) &&
           (period.limits.max_unacked != 0 || period.limits.deliveries_per_second != 0);
  };
  if (evidence.history.queues[poll.queue].has_message_groups || !evidence.is_calm(around) ||
      evidence.dead_letter_source(poll.queue) || evidence.restored_backup(poll.queue) != nullptr ||
      std::ranges::any_of(evidence.limit_periods(poll.queue), is_paced) ||
      std::ranges::any_of(trial_times(evidence, poll.queue),
                          [around](Span trial) { return trial.overlaps(around); }))
    return;
  for (const Delivery* delivery : evidence.deliveries(poll.queue)) {
    const Message& message = evidence.history.messages[delivery->message];
    if (delivery->at > around.end && !delivery->is_redelivered && message.publishes.size() == 1 &&
        evidence.arrival_of(message).end < around.begin)
      verdict.violations.emplace(
          "get-finds-ready-message",
          fmt::format("a get at {} found nothing beside:{}", time_text(poll.span.begin),
                      evidence.describe(poll.queue, delivery->message)));
  }
}

void check_confirms(const Evidence& evidence, MessageId id, Verdict& verdict) {
  const Message& message = evidence.history.messages[id];
  for (const Publish& publish : message.publishes) {
    const Span wait{publish.sent_at,
                    std::min({publish.confirmed_at, publish.refused_at,
                              evidence.history.connections[publish.connection].open.end})};
    const auto may_refuse = [&](QueueId queue) {
      return evidence.may_be_absent(queue, wait) || evidence.may_refuse(queue, wait);
    };
    const bool is_refused = publish.refused_at != kNever && evidence.is_calm(wait) &&
                            std::ranges::none_of(message.queues, may_refuse);
    if (is_refused || evidence.longest_calm(wait) > kLongestWait)
      verdict.violations.emplace("calm-cluster-confirms", evidence.describe(message.queues[0], id));
  }
}

}  // namespace

void check_service(const Evidence& evidence, Verdict& verdict) {
  const History& history = evidence.history;
  for (QueueId id = 0; id < history.queues.size(); ++id)
    if (!history.queues[id].has_single_active_consumer && !evidence.dead_letter_source(id) &&
        evidence.restored_backup(id) == nullptr)
      check_workers(evidence, id, verdict);
  for (const EmptyPoll& poll : history.empty_polls) check_poll(evidence, poll, verdict);
  for (MessageId id = 0; id < history.messages.size(); ++id)
    if (history.messages[id].wants_confirm && !history.messages[id].commit)
      check_confirms(evidence, id, verdict);
}

}  // namespace warren::simulation::combined
