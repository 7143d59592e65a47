// The column "can be lost" of the guarantees, and their exceptions.
#include <algorithm>

#include "tests/simulation/combined/checker/checker.h"

namespace warren::simulation::combined {
namespace {

/// A node with little memory has no room for a huge message to wait for its queue.
bool fills_waiting_room(const Evidence& evidence, const Fault& fault, const Message& message) {
  const auto node_of = [&evidence](const Message& sent) {
    return evidence.history.connections[sent.publishes.front().connection].node;
  };
  return std::ranges::any_of(evidence.history.messages, [&](const Message& other) {
    return other.is_huge && !other.wants_confirm && node_of(other) == node_of(message) &&
           Span{fault.span.begin - kTransit, evidence.in_flight(message.sent_at()).end}.contains(
               {other.sent_at(), other.sent_at()});
  });
}

/// Whether enough other publishers have left the node in the fault to use up its room for them.
bool lacks_room_to_stay(const Evidence& evidence, const Fault& fault, ConnectionId id) {
  const History& history = evidence.history;
  const Connection& own = history.connections[id];
  const Span crowded{fault.span.begin, evidence.in_flight(own.open.end).end};
  std::set<ConnectionId> others;
  for (const Message& message : history.messages)
    for (const Publish& publish : message.publishes)
      if (const Connection& other = history.connections[publish.connection];
          publish.connection != id && other.node == own.node &&
          crowded.overlaps({other.open.end, other.open.end + kTransit}))
        others.insert(publish.connection);
  return others.size() >= history.most_departed_publishers;
}

Reason lost_by_publisher(const Evidence& evidence, const Message& message) {
  if (message.wants_confirm) return message.confirmed_at() == kNever ? "unconfirmed" : nullptr;
  const Connection& connection = evidence.history.connections[message.publishes[0].connection];
  const auto faults = evidence.faults_during(evidence.in_flight(message.sent_at()));
  constexpr int kTurnsUntilRead = 20;
  const Micros read_at =
      message.sent_at() + kClientLatency + kTurnsUntilRead * evidence.history.full_turn;
  // A stalled node reads nothing, so an alarm that begins later in the stall may come first.
  Micros resumed_at = read_at;
  for (const Fault* fault : faults)
    if (fault->kind == Fault::Kind::stall && fault->nodes.contains(connection.node) &&
        fault->span.begin <= read_at)
      resumed_at = std::max(resumed_at, fault->span.end);
  for (const Fault* fault : faults) {
    if (evidence.history.is_operated) {
      if (lacks_room_to_stay(evidence, *fault, message.publishes[0].connection))
        return "without a confirm, and too many blocked publishers left";
    } else if (fault->kind == Fault::Kind::alarm && resumed_at >= fault->span.begin &&
               connection.open.end <= fault->span.end + kTransit) {
      return "without a confirm, and its blocked publisher left";
    }
    if (fills_waiting_room(evidence, *fault, message) &&
        connection.open.end <= fault->span.end + kRecovery)
      return "without a confirm, and its blocked publisher left";
    if (!fault->nodes.contains(connection.node) || fault->span.end < connection.open.begin)
      continue;
    if (!fault->is_clean_stop() && fault->kind != Fault::Kind::drain) {
      if (fault->ends_process()) return "without a confirm, and not yet stored when its node ended";
    } else if (read_at >= fault->span.begin || faults.size() > 1) {
      return "without a confirm, and not yet read when its node closed the connection";
    }
  }
  return nullptr;
}

Reason lost_with_topology(const Evidence& evidence, QueueId queue, const Message& message) {
  if (evidence.history.queues[queue].lifetime != Queue::Lifetime::permanent) return nullptr;
  const Span arrival = evidence.arrival_of(message);
  // A message without a confirm is routed by the bindings that its node knows.
  const auto known_at = [&](Micros declared_at) {
    return message.wants_confirm ? declared_at : evidence.in_flight(declared_at).end;
  };
  for (const Span absence : evidence.absences(queue)) {
    // In an operated run, a deletion must have counted the earlier messages.
    if (arrival.begin <= known_at(absence.end) &&
        (!evidence.history.is_operated || arrival.end >= absence.begin))
      return "queue deleted";
  }
  for (const Request& request : evidence.history.requests) {
    if (request.kind != Request::Kind::unbind || request.queue != queue) continue;
    const auto effect = evidence.effect_of(request);
    if (effect &&
        arrival.overlaps({effect->begin, known_at(evidence.declared_again_at(queue, effect->end))}))
      return "no binding";
  }
  return nullptr;
}

/// The time from which a queue must have been safe, so that its transient messages survive the
/// fault. It needs a calm moment to store them, unless the fault is a stop that has waited for
/// that.
Micros exposed_since(const Evidence& evidence, const Fault& fault) {
  if (fault.is_clean_stop()) return fault.span.begin;
  Micros since = fault.span.begin - kRecovery;
  const auto earlier = evidence.faults_during({0, fault.span.begin - 1});
  for (auto other = earlier.rbegin(); other != earlier.rend(); ++other)
    if ((*other)->span.end + kRecovery >= since) since = (*other)->span.begin - kRecovery;
  return since;
}

bool may_have_been_classic(const History& history, QueueId queue, Span span) {
  if (!history.queues[queue].is_altered) return history.queues[queue].type != Queue::Type::quorum;
  std::uint32_t answered = 0;
  for (const Alteration& alteration : history.alterations)
    if (alteration.queue == queue && alteration.succeeded_at <= span.begin)
      answered = std::max(answered, alteration.revision);
  return std::ranges::any_of(history.sightings, [&](const Sighting& seen) {
    return seen.queue == queue && !seen.is_quorum && seen.revision >= answered &&
           seen.span.overlaps(span);
  });
}

/// Only the end of the node with the only copy of a classic queue loses a transient message.
Reason lost_as_transient(const Evidence& evidence, QueueId queue, const Message& message) {
  const Queue& source = evidence.history.queues[queue];
  if (message.is_persistent || source.type == Queue::Type::stream) return nullptr;
  for (const Fault& fault : evidence.history.faults) {
    if (!fault.ends_process() || fault.span.end < message.sent_at()) continue;
    const Span exposed{exposed_since(evidence, fault), fault.span.end + kTransit};
    if (evidence.hits_only_copy(fault, queue, exposed) &&
        may_have_been_classic(evidence.history, queue, exposed))
      return "transient, and the node with its only copy ended";
  }
  return source.dead_letter_queue ? lost_as_transient(evidence, *source.dead_letter_queue, message)
                                  : nullptr;
}

/// A consumer with auto-ack has no prefetch limit, so it gets a message as soon as both are there
/// and the queue has no delivery rate.
Reason lost_by_auto_ack(const Evidence& evidence, QueueId queue, const Message& message) {
  if (!evidence.history.queues[queue].has_auto_ack) return nullptr;
  Span on_its_way{message.sent_at(), kNever};
  const Micros stored_at = evidence.arrival_of(message).end;
  for (const Connection& connection : evidence.history.connections) {
    if (connection.consumes != queue) continue;
    const Micros served_at = evidence.in_flight(std::max(stored_at, connection.subscribed_at)).end;
    const auto has_rate = [&](const LimitPeriod& period) {
      return period.limits.deliveries_per_second != 0 &&
             period.possible.overlaps({message.sent_at(), served_at});
    };
    if (std::ranges::any_of(evidence.limit_periods(queue), has_rate)) continue;
    if (served_at < connection.open.end) on_its_way.end = std::min(on_its_way.end, served_at);
  }
  for (const Connection& connection : evidence.history.connections)
    if (connection.consumes == queue && connection.open.end != kNever &&
        evidence.in_flight(connection.open.end).overlaps(on_its_way))
      return "auto-ack on a broken connection";
  return nullptr;
}

Reason lost_by_refusal(const Evidence& evidence, QueueId queue, const Message& message) {
  return !message.wants_confirm && evidence.may_refuse(queue, evidence.arrival_of(message))
             ? "without a confirm, and refused by a full queue"
             : nullptr;
}

Reason lost_by_retention(const Evidence& evidence, QueueId queue, const Message& message) {
  return evidence.may_pass_retention(queue, message, kNever) ? "removed by retention" : nullptr;
}

/// A node whose queues all have a majority without it can finish its work.
void check_stop(const Evidence& evidence, const Fault& stop, Verdict& verdict) {
  if (stop.given_up.empty() || stop.nodes.size() > 1 ||
      evidence.faults_during(stop.span).size() > 1)
    return;
  for (QueueId queue = 0; queue < evidence.history.queues.size(); ++queue)
    if (evidence.had_few_copies(queue, stop.span)) return;
  verdict.violations.emplace(
      "stop-pays-its-debts",
      fmt::format("the stop at {} gave up {}", time_text(stop.span.begin), stop.given_up));
}

void check_restore(const Evidence& evidence, QueueId queue, Verdict& verdict) {
  const Backup* backup = evidence.restored_backup(queue);
  if (backup == nullptr) return;
  for (const MessageId id : backup->messages)
    if (!is_finished(evidence, queue, id))
      verdict.violations.emplace("restore-is-whole", evidence.describe(queue, id));
}

}  // namespace

Reason reason_for_loss(const Evidence& evidence, QueueId queue, MessageId id) {
  const Message& message = evidence.history.messages[id];
  if (const Reason reason = lost_by_publisher(evidence, message)) return reason;
  for (const auto rule : {lost_with_topology, lost_as_transient, lost_by_auto_ack, lost_by_refusal,
                          lost_by_retention})
    if (const Reason reason = rule(evidence, queue, message)) return reason;
  return lost_with_temporary_queue(evidence, queue, id);
}

void check_stops_and_restores(const Evidence& evidence, Verdict& verdict) {
  for (const Fault& fault : evidence.history.faults) check_stop(evidence, fault, verdict);
  for (QueueId queue = 0; queue < evidence.history.queues.size(); ++queue)
    check_restore(evidence, queue, verdict);
}

}  // namespace warren::simulation::combined
