#include "tests/simulation/combined/checker/evidence.h"

#include <algorithm>
#include <array>

namespace warren::simulation::combined {
namespace {

/// The consumers' grace of 15 s, less the time that the nodes may need to meet again.
constexpr Micros kWithinGrace = 15 * kSecond - kRecovery;

Span with_recovery(const Fault& fault) { return {fault.span.begin, fault.span.end + kRecovery}; }

}  // namespace

std::string time_text(Micros time) {
  return time >= kNever ? "never" : std::to_string(time / 1'000);
}

Evidence::Evidence(const History& recorded)
    : history(recorded), periods_(history.queues.size()), by_queue_(history.queues.size()) {
  for (const Delivery& delivery : history.deliveries) {
    by_queue_.at(delivery.queue).push_back(&delivery);
    by_message_[{delivery.queue, delivery.message}].push_back(&delivery);
  }
  std::vector<PolicyChange> arguments;
  for (QueueId id = 0; id < history.queues.size(); ++id)
    arguments.push_back({id, {history.queues[id].limit}, 0, 0});
  for (const Alteration& each : history.alterations)
    arguments.push_back({each.queue,
                         {each.lifts_limit ? Queue::Limit::none : history.queues[each.queue].limit},
                         each.sent_at,
                         each.succeeded_at});
  add_periods(arguments);
  add_periods(history.policy_changes);
}

void Evidence::add_periods(const std::vector<PolicyChange>& changes) {
  // A change without an answer can still take effect when the cluster has recovered.
  const auto done_at = [this](const PolicyChange& change) {
    return change.succeeded_at != kNever ? change.succeeded_at : in_flight(change.sent_at).end;
  };
  // An answer does not wait for a node that a fault has silenced.
  const auto obeyed_at = [this](const PolicyChange& change) {
    const Micros at = change.succeeded_at;
    return at == kNever || is_calm({change.sent_at, at}) ? at : in_flight(at).end;
  };
  for (const PolicyChange& change : changes) {
    LimitPeriod period{change.limits, {change.sent_at}, {obeyed_at(change)}};
    for (const PolicyChange& other : changes) {
      if (&other == &change || other.queue != change.queue || done_at(other) <= change.sent_at)
        continue;
      period.certain.end = std::min(period.certain.end, other.sent_at);
      if (other.sent_at >= done_at(change))
        period.possible.end = std::min(period.possible.end, obeyed_at(other));
    }
    periods_[change.queue].push_back(period);
  }
}

bool Evidence::may_drop(QueueId queue, Span span) const {
  return std::ranges::any_of(periods_[queue], [span](const LimitPeriod& period) {
    return period.limits.drops() && period.possible.overlaps(span);
  });
}

bool Evidence::may_refuse(QueueId queue, Span span) const {
  return std::ranges::any_of(periods_[queue], [span](const LimitPeriod& period) {
    return period.limits.refuses() && period.possible.overlaps(span);
  });
}

/// A stream keeps its last segment, and only a later message begins another one.
bool Evidence::may_pass_retention(QueueId queue, const Message& message, Micros time) const {
  constexpr std::size_t kMostBytesBesideBody = 500;
  const Queue::Retention retention = history.queues[queue].retention;
  if (retention == Queue::Retention::none) return false;
  std::size_t later_bytes = 0;
  for (MessageId id = 0; id < history.messages.size(); ++id) {
    const Message& other = history.messages[id];
    if (std::ranges::count(other.queues, queue) == 0 || other.sent_at() > time ||
        (&other == &message ? message.publishes.size() == 1
                            : arrival_of(other).end < message.sent_at()))
      continue;
    const std::size_t body_bytes = id % kLargeBodyInterval == 0 ? kLargeBodyBytes : 0;
    later_bytes += other.publishes.size() * (kMostBytesBesideBody + body_bytes);
  }
  if (retention == Queue::Retention::age)
    return later_bytes != 0 && time + kTransit >= message.sent_at() + kRetainedAge;
  // The message leaves together with the earlier part of its segment.
  return later_bytes + kLargeBodyBytes + 2 * kSegmentBytes > kRetainedBytes;
}

bool Evidence::may_be_unlogged(QueueId id, const Message& message) const {
  const Queue& queue = history.queues[id];
  if (message.is_persistent || (queue.type == Queue::Type::quorum && !queue.is_altered))
    return false;
  // A queue that has gained a copy needs a calm moment to log its backlog.
  return std::ranges::any_of(queue.only_copy, [&](const auto& entry) {
    return std::ranges::any_of(entry.second, [&](Span alone) {
      return message.sent_at() <= in_flight(alone.end + kRecovery).end;
    });
  });
}

bool Evidence::has_window_for(QueueId queue, const Message& message) const {
  return history.queues[queue].deduplication_window != 0 && !message.message_id.empty();
}

/// An exchange that deduplicates keeps the first publish, and routes it after the confirm. A queue
/// with a window may keep any publish. Otherwise the last one counts.
Span Evidence::arrival_of(const Message& message) const {
  const Micros sent_at = message.publishes.back().sent_at;
  const Micros stored_at = message.wants_confirm ? message.confirmed_at() : in_flight(sent_at).end;
  if (message.is_deduplicated) return {message.sent_at(), in_flight(stored_at).end};
  const bool has_window = std::ranges::any_of(
      message.queues, [&](QueueId queue) { return has_window_for(queue, message); });
  return {has_window ? message.sent_at() : sent_at,
          message.delay == 0 ? stored_at : in_flight(stored_at + message.delay).end};
}

Deliveries Evidence::deliveries(QueueId queue, MessageId message) const {
  const auto found = by_message_.find({queue, message});
  return found == by_message_.end() ? Deliveries() : found->second;
}

std::optional<QueueId> Evidence::dead_letter_source(QueueId queue) const {
  for (QueueId source = 0; source < history.queues.size(); ++source)
    if (history.queues[source].dead_letter_queue == queue ||
        history.queues[source].letter_queue_of_even_keys == queue)
      return source;
  return std::nullopt;
}

const Backup* Evidence::restored_backup(QueueId queue) const {
  for (const Backup& backup : history.backups)
    if (backup.is_restored && history.queues[backup.queue].restored_into == queue) return &backup;
  return nullptr;
}

Micros Evidence::released_at(const Delivery& delivery) const {
  return std::min(delivery.answered_at, history.connections[delivery.connection].open.end);
}

Micros Evidence::settled_at(const Delivery& delivery) const {
  return delivery.commit ? ended_at(history.commits[*delivery.commit]) : released_at(delivery);
}

Micros Evidence::ended_at(const Commit& commit) const {
  return std::min(commit.succeeded_at, history.connections[commit.connection].open.end);
}

std::vector<const Fault*> Evidence::faults_during(Span span) const {
  std::vector<const Fault*> found;
  for (const Fault& fault : history.faults)
    if (with_recovery(fault).overlaps(span)) found.push_back(&fault);
  return found;
}

Micros Evidence::longest_calm(Span span) const {
  Micros longest = 0;
  for (const Fault* fault : faults_during(span)) {
    longest = std::max(longest, fault->span.begin - span.begin);
    span.begin = std::max(span.begin, with_recovery(*fault).end);
  }
  return std::max(longest, span.length());
}

Span Evidence::in_flight(Micros sent_at) const {
  Span span{sent_at, sent_at + kTransit};
  for (const Fault& fault : history.faults)
    if (with_recovery(fault).overlaps(span))
      span.end = std::max(span.end, with_recovery(fault).end);
  return span;
}

Micros Evidence::done_by(QueueId queue, Micros time) const {
  Micros end = in_flight(time).end;
  for (const Outage& outage : history.outages)
    if (outage.queue == queue && outage.span.begin <= end && outage.span.end + kRecovery >= time)
      end = std::max(end, in_flight(outage.span.end + kRecovery).end);
  return end;
}

const Outage* Evidence::outage_during(QueueId queue, Span span) const {
  for (const Outage& outage : history.outages)
    if (outage.queue == queue && span.overlaps({outage.span.begin, outage.span.end + kTransit}))
      return &outage;
  return nullptr;
}

std::size_t Evidence::counted(QueueId queue, std::uint64_t Account::*counter) const {
  std::size_t sum = 0;
  for (const Account& account : history.accounts)
    if (account.queue == queue) sum += account.*counter;
  return sum;
}

std::size_t Evidence::most_unacknowledged(QueueId queue, Span span) const {
  std::size_t most = 0;
  for (const Account& account : history.accounts)
    for (const Account::Level& level : account.unacknowledged)
      if (account.queue == queue && level.span.overlaps(span))
        most = std::max<std::size_t>(most, level.count);
  return most;
}

bool Evidence::was_stranded(ConnectionId id, Micros sent_at) const {
  const Connection& connection = history.connections[id];
  const Micros known_at = connection.open.end + kClientLatency;
  return std::ranges::any_of(history.faults, [&](const Fault& fault) {
    if (!fault.nodes.contains(connection.node)) return false;
    if (fault.kind == Fault::Kind::stall)
      return fault.span.contains({sent_at, std::max(known_at, sent_at + kTransit)});
    return fault.kind == Fault::Kind::isolation &&
           fault.span.contains({sent_at - kLinksBroken, known_at + kTransit});
  });
}

std::optional<Span> Evidence::effect_of(const Request& request) const {
  if (request.is_refused) return std::nullopt;
  if (request.succeeded_at != kNever) return Span{request.sent_at, request.succeeded_at};
  if (was_stranded(request.connection, request.sent_at)) return std::nullopt;
  return Span{request.sent_at, in_flight(history.connections[request.connection].open.end).end};
}

Micros Evidence::declared_again_at(QueueId queue, Micros time) const {
  // A node that has missed the removal answers from its own metadata, and declares nothing.
  const auto may_be_outdated = [&](const Request& request) {
    return std::ranges::any_of(history.faults, [&](const Fault& fault) {
      return fault.cuts_node_off() &&
             fault.nodes.contains(history.connections[request.connection].node) &&
             fault.span.contains({time, request.succeeded_at});
    });
  };
  for (const Request& request : history.requests)
    if (request.kind == Request::Kind::declare && request.queue == queue &&
        request.sent_at >= time && request.succeeded_at != kNever && !may_be_outdated(request))
      return request.succeeded_at;
  return kNever;
}

std::vector<Span> Evidence::absences(QueueId queue) const {
  if (history.queues[queue].lifetime != Queue::Lifetime::permanent) return {Span{}};
  std::vector<Span> spans;
  Micros next_success = kNever;
  for (auto request = history.requests.rbegin(); request != history.requests.rend(); ++request) {
    if (request->kind != Request::Kind::delete_queue || request->queue != queue) continue;
    // Once the queue is gone, an earlier deletion must not hit a new queue of the same name.
    if (!request->is_wholesale) next_success = std::min(next_success, request->succeeded_at);
    if (const auto effect = effect_of(*request))
      spans.push_back(
          {effect->begin, declared_again_at(queue, std::min(effect->end, next_success))});
  }
  if (history.queues[queue].type == Queue::Type::non_durable)
    for (const Fault& fault : history.faults)
      if (fault.ends_process() &&
          hits_only_copy(fault, queue, {fault.span.begin - kTransit, fault.span.end}))
        spans.push_back(
            {fault.span.begin, declared_again_at(queue, in_flight(fault.span.end).end)});
  return spans;
}

bool Evidence::may_be_absent(QueueId queue, Span span) const {
  return std::ranges::any_of(absences(queue), [span](Span each) { return each.overlaps(span); });
}

bool Evidence::had_few_copies(QueueId queue, Span span) const {
  return std::ranges::any_of(history.queues[queue].few_copies, [&](Span few) {
    return span.overlaps({few.begin, in_flight(few.end + kRecovery).end});
  });
}

bool Evidence::hits_only_copy(const Fault& fault, QueueId queue, Span span) const {
  return std::ranges::any_of(history.queues[queue].only_copy, [&](const auto& entry) {
    return fault.nodes.contains(entry.first) &&
           std::ranges::any_of(entry.second, [span](Span each) { return each.overlaps(span); });
  });
}

bool Evidence::may_cost_majority(const Fault& fault, QueueId queue) const {
  const auto coincides = [&fault](const Fault& other) {
    return &other != &fault && other.span.overlaps(fault.span);
  };
  return (fault.nodes.size() > 1 && fault.kind != Fault::Kind::cut_link) ||
         std::ranges::any_of(history.faults, coincides) || had_few_copies(queue, fault.span);
}

Reason Evidence::reason_for_return(const Delivery& delivery, Micros time) const {
  if (history.queues[delivery.queue].type == Queue::Type::stream) return nullptr;
  const Connection& connection = history.connections[delivery.connection];
  if (delivery.answer == Delivery::Answer::requeued && delivery.answered_at <= time)
    return "returned by its worker";
  if (delivery.commit) {
    const Commit& commit = history.commits[*delivery.commit];
    if (commit.decided_by < time) return nullptr;
    if (commit.effect != Commit::Effect::whole && commit.sent_at <= time)
      return "its commit may have failed";
  }
  if (delivery.answer == Delivery::Answer::none && connection.open.end <= time + kClientLatency)
    return "unacknowledged when its connection ended";
  const Span unstored{delivery.at, std::min(time, in_flight(released_at(delivery)).end)};
  if (outage_during(delivery.queue, unstored) != nullptr) return "its queue was out of service";
  const bool is_answer_delayed = std::ranges::any_of(
      faults_during(unstored),
      [&](const Fault* fault) { return fault->nodes.contains(connection.node); });
  const Micros held_until =
      is_answer_delayed ? unstored.end : std::min(time, released_at(delivery) + kTransit);
  if (history.queues[delivery.queue].has_consumer_timeout &&
      held_until + kTransit >= delivery.at + kConsumerTimeout)
    return "held beyond the consumer timeout";
  for (const Fault* fault : faults_during(unstored)) {
    if (may_cost_majority(*fault, delivery.queue)) return "acknowledgement without a majority";
    if (!fault->nodes.contains(connection.node)) continue;
    if (fault->ends_process() || fault->kind == Fault::Kind::drain)
      return "acknowledgement lost with the consumer's node";
    if (fault->span.length() > kWithinGrace) return "consumer's node silent beyond the grace";
  }
  // A resumed session does not wait for acknowledgements that are on their way from its old node.
  const Queue& queue = history.queues[delivery.queue];
  if ((queue.has_auto_ack || queue.type == Queue::Type::mqtt_session) &&
      connection.open.end <= unstored.end)
    return "last deliveries of a broken connection";
  return nullptr;
}

std::string Evidence::describe(QueueId queue, MessageId id) const {
  constexpr std::array kAnswers{"abandoned", "acknowledged", "requeued", "rejected"};
  const auto place = [this](ConnectionId connection) {
    const Connection& used = history.connections[connection];
    return fmt::format("c{} (h{}, until {})", connection, used.node, time_text(used.open.end));
  };
  const Message& message = history.messages[id];
  std::string text = fmt::format("\n  m{} ({}, key {}) of '{}'", id,
                                 message.is_persistent ? "persistent" : "transient", message.key,
                                 history.queues[queue].name);
  for (const Publish& publish : message.publishes)
    text += fmt::format("\n    sent {} on {}, {} {}", time_text(publish.sent_at),
                        place(publish.connection),
                        publish.refused_at == kNever ? "confirmed" : "refused",
                        time_text(std::min(publish.confirmed_at, publish.refused_at)));
  for (const Delivery* delivery : deliveries(queue, id))
    text += fmt::format("\n    {}delivered {} on {}, {} {}", delivery->is_redelivered ? "re" : "",
                        time_text(delivery->at), place(delivery->connection),
                        kAnswers.at(static_cast<std::size_t>(delivery->answer)),
                        time_text(released_at(*delivery)));
  return text;
}

std::string Evidence::describe(const Commit& commit) const {
  std::string text = fmt::format("\n  the commit on c{} (h{}) was sent {} and ended {} with ",
                                 commit.connection, history.connections[commit.connection].node,
                                 time_text(commit.sent_at), time_text(ended_at(commit)));
  if (commit.succeeded_at != kNever)
    text += "commit-ok";
  else
    text += commit.failure.empty() ? "no answer" : commit.failure;
  for (const std::size_t index : commit.settled)
    text += fmt::format("\n    it settles m{}", history.deliveries[index].message);
  for (const MessageId id : commit.results) {
    text += fmt::format("\n    it publishes m{}", id);
    for (QueueId queue = 0; queue < history.queues.size(); ++queue)
      if (const Deliveries seen = deliveries(queue, id); !seen.empty())
        text += fmt::format(", which '{}' delivered {}", history.queues[queue].name,
                            time_text(seen.front()->at));
  }
  return text;
}

}  // namespace warren::simulation::combined
