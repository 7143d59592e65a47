// The broker's counters agree with what the clients have seen, and no queue ends unasked.
#include <algorithm>

#include "tests/simulation/combined/checker/checker.h"

namespace warren::simulation::combined {
namespace {

template <class Test>
std::size_t count_delivered(const Evidence& evidence, QueueId queue, const Test& test) {
  std::set<MessageId> messages;
  for (const Delivery* delivery : evidence.deliveries(queue))
    if (test(*delivery)) messages.insert(delivery->message);
  return messages.size();
}

/// A deposed leader may have counted a departure that its successor counts again, so the sum of all
/// leaders is only an upper bound. A queue that ends takes its last counts along.
void check_account_of(const Evidence& evidence, QueueId id, Verdict& verdict) {
  const History& history = evidence.history;
  const Queue& queue = history.queues[id];
  const auto expect = [&](const char* what, std::uint64_t Account::*counter, std::size_t least,
                          bool has_cause) {
    const std::size_t counted = evidence.counted(id, counter);
    if ((counted < least && evidence.absences(id).empty()) || (counted != 0 && !has_cause))
      verdict.violations.emplace(
          "counters-agree", fmt::format("'{}' counts {} {} messages, and its clients know of {}",
                                        queue.name, counted, what, least));
  };
  const auto is_acknowledged = [&](const Delivery& delivery) {
    return delivery.answer == Delivery::Answer::acknowledged &&
           evidence.reason_for_return(delivery, kNever) == nullptr;
  };
  const auto purges = [id](const Request& request) {
    return request.queue == id && request.kind == Request::Kind::purge;
  };
  const std::size_t letters =
      queue.dead_letter_queue
          ? count_delivered(evidence, *queue.dead_letter_queue, [](const auto&) { return true; })
          : 0;
  expect("acknowledged", &Account::settled, count_delivered(evidence, id, is_acknowledged), true);
  expect("dead-lettered", &Account::dead_lettered, letters, queue.dead_letter_queue.has_value());
  expect("purged", &Account::purged, 0, std::ranges::any_of(history.requests, purges));
  // The target of a move gets no other messages, and a move pushes none out.
  const bool takes_moves =
      std::ranges::count(history.queues, std::optional(id), &Queue::moved_to) != 0;
  expect("discarded", &Account::discarded, 0,
         !queue.dead_letter_queue && !takes_moves && evidence.may_drop(id, {}));
}

/// The cancellation that comes with an outage is not the consumer's choice.
bool has_lost_its_consumer(const Evidence& evidence, const Ending& ending) {
  constexpr Micros kWaitForConsumers = 10 * kSecond;
  const auto has_left = [&](const Connection& connection) {
    const Micros left_at = connection.open.end;
    if (connection.consumes != ending.queue || left_at > ending.at + kClientLatency) return false;
    const Outage* outage = evidence.outage_during(ending.queue, {left_at, left_at});
    if (outage != nullptr && evidence.is_calm(outage->span)) return false;
    return ending.at <= evidence.done_by(ending.queue, left_at) + kWaitForConsumers;
  };
  return !evidence.is_calm({ending.at - kWaitForConsumers, ending.at}) ||
         std::ranges::any_of(evidence.history.connections, has_left);
}

}  // namespace

void check_accounts(const Evidence& evidence, Verdict& verdict) {
  const History& history = evidence.history;
  for (QueueId queue = 0; queue < history.queues.size(); ++queue)
    if (history.queues[queue].type != Queue::Type::stream)
      check_account_of(evidence, queue, verdict);
  for (const Ending& ending : history.endings) {
    const Queue& queue = history.queues[ending.queue];
    if (queue.lifetime == Queue::Lifetime::auto_delete
            ? !has_lost_its_consumer(evidence, ending)
            : !evidence.may_be_absent(ending.queue, {ending.at, ending.at}))
      verdict.violations.emplace("ending-has-a-reason",
                                 fmt::format("'{}' ended at {}", queue.name, time_text(ending.at)));
  }
}

}  // namespace warren::simulation::combined
