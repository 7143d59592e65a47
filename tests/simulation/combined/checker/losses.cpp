// The column "can be lost" of the guarantees, and their exceptions.
#include <algorithm>

#include "tests/simulation/combined/checker/checker.h"

namespace warren::simulation::combined {
namespace {

bool is_finished(const Evidence& evidence, QueueId queue, MessageId message) {
  for (const Delivery* delivery : evidence.deliveries(queue, message))
    if (delivery->answer == Delivery::Answer::acknowledged) return true;
  const auto target = evidence.history.queues[queue].dead_letter_queue;
  return target && is_finished(evidence, *target, message);
}

/// The time during which the message was routed and stored. An exchange that deduplicates keeps the
/// first publish, and routes it after the confirm. Otherwise the last publish counts.
Span arrival_of(const Evidence& evidence, const Message& message) {
  const Micros sent_at = message.publishes.back().sent_at;
  const Micros stored_at =
      message.wants_confirm ? message.confirmed_at() : evidence.in_flight(sent_at).end;
  if (message.is_deduplicated) return {message.sent_at(), evidence.in_flight(stored_at).end};
  return {sent_at,
          message.delay == 0 ? stored_at : evidence.in_flight(stored_at + message.delay).end};
}

Reason lost_by_publisher(const Evidence& evidence, const Message& message) {
  if (message.wants_confirm) return message.confirmed_at() == kNever ? "unconfirmed" : nullptr;
  const Connection& connection = evidence.history.connections[message.publishes[0].connection];
  for (const Fault* fault : evidence.faults_during(evidence.in_flight(message.sent_at())))
    if (fault->nodes.contains(connection.node) && fault->span.end >= connection.open.begin &&
        (fault->ends_process() || fault->kind == Fault::Kind::drain))
      return "without a confirm, and not yet stored when its node ended";
  return nullptr;
}

Reason lost_with_topology(const Evidence& evidence, QueueId queue, const Message& message) {
  const Span arrival = arrival_of(evidence, message);
  // A message without a confirm is routed by the bindings that its node knows.
  const auto known_at = [&](Micros declared_at) {
    return message.wants_confirm ? declared_at : evidence.in_flight(declared_at).end;
  };
  for (const Span absence : evidence.absences(queue))
    if (arrival.begin <= known_at(absence.end)) return "queue deleted";
  for (const Request& request : evidence.history.requests) {
    if (request.kind != Request::Kind::unbind || request.queue != queue) continue;
    const auto effect = evidence.effect_of(request);
    if (effect &&
        arrival.overlaps({effect->begin, known_at(evidence.declared_again_at(queue, effect->end))}))
      return "no binding";
  }
  return nullptr;
}

/// A queue that has become a quorum queue needs a calm moment to store its transient messages.
bool was_kept_by_quorum_queue(const Evidence& evidence, QueueId queue, const Message& message,
                              const Fault& fault) {
  const History& history = evidence.history;
  if (!history.queues[queue].is_altered) return history.queues[queue].type == Queue::Type::quorum;
  const Span before{fault.span.begin - kRecovery, fault.span.begin - 1};
  const Micros from = std::max(message.sent_at(), evidence.is_calm(before) ? before.begin : 0);
  return std::ranges::none_of(history.sightings, [&](const Sighting& seen) {
    return seen.queue == queue && !seen.is_quorum &&
           seen.span.overlaps({from, fault.span.end + kRecovery});
  });
}

/// A planned move is no fault, and explains no loss.
Reason lost_as_transient(const Evidence& evidence, QueueId queue, const Message& message) {
  const Queue::Type type = evidence.history.queues[queue].type;
  if (message.is_persistent || type == Queue::Type::stream) return nullptr;
  for (const Fault* fault : evidence.faults_during({message.sent_at(), kNever})) {
    if (was_kept_by_quorum_queue(evidence, queue, message, *fault)) continue;
    if (fault->kind != Fault::Kind::drain && evidence.had_few_copies(queue, fault->span))
      return "transient, in a fault of a queue without copies";
    std::set<int> stopped;
    for (const Fault* other : evidence.faults_during(fault->span))
      if (other->ends_process()) stopped.insert(other->nodes.begin(), other->nodes.end());
    if (stopped.size() >= 3) return "transient, and all nodes of its queue stopped";
  }
  return nullptr;
}

/// A consumer with auto-ack has no prefetch limit, so it gets a message as soon as both are there.
Reason lost_by_auto_ack(const Evidence& evidence, QueueId queue, const Message& message) {
  if (!evidence.history.queues[queue].has_auto_ack) return nullptr;
  Span on_its_way{message.sent_at(), kNever};
  const Micros stored_at = arrival_of(evidence, message).end;
  for (const Connection& connection : evidence.history.connections) {
    if (connection.consumes != queue) continue;
    const Micros served_at = evidence.in_flight(std::max(stored_at, connection.subscribed_at)).end;
    if (served_at < connection.open.end) on_its_way.end = std::min(on_its_way.end, served_at);
  }
  for (const Connection& connection : evidence.history.connections)
    if (connection.consumes == queue && connection.open.end != kNever &&
        evidence.in_flight(connection.open.end).overlaps(on_its_way))
      return "auto-ack on a broken connection";
  return nullptr;
}

Reason reason_for_loss(const Evidence& evidence, QueueId queue, const Message& message) {
  if (const Reason reason = lost_by_publisher(evidence, message)) return reason;
  for (const auto rule : {lost_with_topology, lost_as_transient, lost_by_auto_ack})
    if (const Reason reason = rule(evidence, queue, message)) return reason;
  return nullptr;
}

/// Whether the message can have been ready during the purge, and was not seen afterwards.
bool can_have_purged(const Evidence& evidence, const Request& purge, MessageId message) {
  const auto effect = evidence.effect_of(purge);
  if (!effect || effect->end < arrival_of(evidence, evidence.history.messages[message]).begin)
    return false;
  const Deliveries deliveries = evidence.deliveries(purge.queue, message);
  return deliveries.empty() || evidence.reason_for_return(*deliveries.back(), effect->end);
}

/// Assigns missing messages to purges. A purge that has answered takes no more than it has counted.
class PurgeAccounts {
 public:
  explicit PurgeAccounts(const Evidence& evidence) : evidence_(evidence) {}

  /// The earliest purge with room is always a right choice, because any later one of its queue
  /// could take this message and others too.
  void charge(QueueId queue, MessageId message, Verdict& verdict) {
    const Request* exhausted = nullptr;
    for (const Request& purge : evidence_.history.requests) {
      if (purge.kind != Request::Kind::purge || purge.queue != queue ||
          !can_have_purged(evidence_, purge, message))
        continue;
      if (purge.succeeded_at == kNever || ++taken_[&purge] <= purge.purged) {
        ++verdict.reasons["lost: purged"];
        return;
      }
      exhausted = &purge;
    }
    const std::string story = evidence_.describe(queue, message);
    if (exhausted == nullptr)
      verdict.violations.emplace("loss-has-a-reason", story);
    else
      verdict.violations.emplace(
          "purge-acts-once", fmt::format("more is gone than the purges until {} have counted:{}",
                                         time_text(exhausted->succeeded_at), story));
  }

 private:
  const Evidence& evidence_;
  std::map<const Request*, std::size_t> taken_;
};

}  // namespace

void check_losses(const Evidence& evidence, Verdict& verdict) {
  PurgeAccounts purges(evidence);
  for (MessageId id = 0; id < evidence.history.messages.size(); ++id) {
    const Message& message = evidence.history.messages[id];
    // Of the queues among which an exchange chooses, only the first may be purged.
    const auto require_in_one_of = [&](const std::vector<QueueId>& queues) {
      for (const QueueId queue : queues)
        if (is_finished(evidence, queue, id)) return;
      for (const QueueId queue : queues)
        if (const Reason reason = reason_for_loss(evidence, queue, message)) {
          ++verdict.reasons[std::string("lost: ") + reason];
          return;
        }
      purges.charge(queues.front(), id, verdict);
    };
    if (message.goes_to_one_queue)
      require_in_one_of(message.queues);
    else
      for (const QueueId queue : message.queues) require_in_one_of({queue});
  }
}

}  // namespace warren::simulation::combined
