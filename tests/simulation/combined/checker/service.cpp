// A cluster without faults keeps its workers busy and confirms its publishes, also while queues
// move.
#include <algorithm>

#include "tests/simulation/combined/checker/checker.h"

namespace warren::simulation::combined {
namespace {

constexpr Micros kLongestWait = 4 * kSecond;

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
      since = std::max(since, evidence.released_at(*delivery));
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
    if (other == &delivery || !held.overlaps(decision)) continue;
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

void check_workers(const Evidence& evidence, QueueId queue, Verdict& verdict) {
  const bool has_groups = evidence.history.queues[queue].has_message_groups;
  const std::vector<IdleTime> idle = idle_times(evidence, queue);
  std::map<std::size_t, Micros> released_at;  // by key, or by message in a plain queue
  for (const Delivery* delivery : evidence.deliveries(queue)) {
    const Message& message = evidence.history.messages[delivery->message];
    Micros& free_at =
        released_at[has_groups ? static_cast<std::size_t>(message.key) : delivery->message];
    const Micros stored_at = message.wants_confirm ? message.confirmed_at() : message.sent_at();
    const Micros ready_at = std::max(free_at, stored_at + message.delay);
    free_at = std::max(free_at, evidence.released_at(*delivery));
    for (const auto& [worker, span] : idle) {
      const Micros began_at = std::min(delivery->work_began_at, evidence.released_at(*delivery));
      const bool counts_buffer = has_groups && began_at - delivery->at > kLongestWait &&
                                 was_passed_over(evidence, worker, *delivery);
      const Micros taken_at = counts_buffer ? began_at : delivery->at;
      const Span both{std::max(ready_at, span.begin), std::min(taken_at, span.end)};
      if (both.length() > kLongestWait && evidence.longest_calm(both) > kLongestWait)
        verdict.violations.emplace(
            "no-idle-worker",
            fmt::format("c{} was idle from {} to {} beside:{}", worker, time_text(both.begin),
                        time_text(both.end), evidence.describe(queue, delivery->message)));
    }
  }
}

void check_confirms(const Evidence& evidence, MessageId id, Verdict& verdict) {
  const Message& message = evidence.history.messages[id];
  for (const Publish& publish : message.publishes) {
    const Span wait{publish.sent_at,
                    std::min({publish.confirmed_at, publish.refused_at,
                              evidence.history.connections[publish.connection].open.end})};
    const auto is_absent = [&](QueueId queue) { return evidence.may_be_absent(queue, wait); };
    const bool is_refused = publish.refused_at != kNever && evidence.is_calm(wait) &&
                            std::ranges::none_of(message.queues, is_absent);
    if (is_refused || evidence.longest_calm(wait) > kLongestWait)
      verdict.violations.emplace("calm-cluster-confirms", evidence.describe(message.queues[0], id));
  }
}

}  // namespace

void check_service(const Evidence& evidence, Verdict& verdict) {
  const History& history = evidence.history;
  for (QueueId id = 0; id < history.queues.size(); ++id)
    if (!history.queues[id].has_single_active_consumer && !evidence.dead_letter_source(id))
      check_workers(evidence, id, verdict);
  for (MessageId id = 0; id < history.messages.size(); ++id)
    if (history.messages[id].wants_confirm) check_confirms(evidence, id, verdict);
}

}  // namespace warren::simulation::combined
