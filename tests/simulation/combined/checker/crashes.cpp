// A delivery limit gives up the messages that crash their workers, and no others.
#include <algorithm>

#include "tests/simulation/combined/checker/checker.h"

namespace warren::simulation::combined {
namespace {

/// Whether the queue may have had only this message with the connection when that ended. The
/// message may still have been on its way, and a fault may have taken the others back.
bool may_have_failed_alone(const Evidence& evidence, QueueId queue, MessageId message,
                           ConnectionId id) {
  const Span open = evidence.history.connections[id].open;
  return std::ranges::none_of(evidence.deliveries(queue), [&](const Delivery* other) {
    return other->connection == id && other->message != message &&
           other->answer == Delivery::Answer::none && evidence.is_calm({other->at, open.end});
  });
}

void check_innocent(const Evidence& evidence, QueueId queue, const Delivery& letter,
                    Verdict& verdict) {
  const History& history = evidence.history;
  const Span life{history.messages[letter.message].sent_at(), letter.at};
  std::size_t failures = 0;
  for (ConnectionId id = 0; id < history.connections.size(); ++id) {
    const Connection& connection = history.connections[id];
    if (connection.consumes == queue && connection.open.end != kNever &&
        connection.open.overlaps(life) &&
        may_have_failed_alone(evidence, queue, letter.message, id))
      ++failures;
  }
  if (failures <= kDeliveryLimit)
    verdict.violations.emplace("good-message-is-kept", evidence.describe(queue, letter.message));
}

/// A worker that gets a poisonous message and nothing else shows that it is guilty.
void check_guilty(const Evidence& evidence, QueueId queue, MessageId message, Verdict& verdict) {
  const auto is_proof = [&](const Delivery* delivery) {
    const Connection& connection = evidence.history.connections[delivery->connection];
    return connection.prefetch == 1 && delivery->work_began_at != kNever;
  };
  const Deliveries all = evidence.deliveries(queue, message);
  const Message& sent = evidence.history.messages[message];
  if (sent.publishes.size() == 1 && evidence.is_calm({sent.sent_at(), all.back()->at}) &&
      static_cast<std::size_t>(std::ranges::count_if(all, is_proof)) > kDeliveryLimit + 1)
    verdict.violations.emplace("guilty-message-is-given-up", evidence.describe(queue, message));
}

}  // namespace

void check_crashes(const Evidence& evidence, Verdict& verdict) {
  for (QueueId id = 0; id < evidence.history.queues.size(); ++id) {
    const Queue& queue = evidence.history.queues[id];
    if (!queue.has_crashing_workers || !queue.dead_letter_queue) continue;
    for (const Delivery* delivery : evidence.deliveries(id))
      if (is_poisonous(delivery->message)) check_guilty(evidence, id, delivery->message, verdict);
    for (const Delivery* letter : evidence.deliveries(*queue.dead_letter_queue))
      if (is_poisonous(letter->message))
        ++verdict.reasons["given up for crashing its workers"];
      else
        check_innocent(evidence, id, *letter, verdict);
  }
}

}  // namespace warren::simulation::combined
