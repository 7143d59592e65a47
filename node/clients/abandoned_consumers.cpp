#include "node/clients/abandoned_consumers.h"

#include <utility>

#include "node/broker/memory/object_costs.h"

namespace warren::broker {

namespace {

/// A queue on this node pays for its own part.
constexpr WorkUnits kConsumerReleaseCost = 3 * kMicrosecondOfWork;

}  // namespace

void AbandonedConsumers::Departure::leave_queue(const Subscription& consumer,
                                                TurnBudget& budget) const {
  const metadata::QueueUid uid = consumer.queue().def().uid;
  const bool may_end = consumer.queue().def().auto_delete;
  if (is_excused && !consumer.of_stream()) consumer.queue().note_interruption(consumer.holder());
  consumer.queue().release(consumer.holder());
  budget.pay(kConsumerReleaseCost);
  if (may_end && !is_connection_alive.expired()) connection->debts.await_end_of_queue(channel, uid);
}

AbandonedConsumers::Departure AbandonedConsumers::departure_from(Subscriptions& channel) {
  ClientSession* const connection = channel.caller_.connection();
  return {connection, connection->lifetime(), channel.caller_.number(),
          is_end_excused(channel.caller_)};
}

void AbandonedConsumers::release(Subscriptions& channel) {
  TurnBudget& budget = channel.caller_.broker().work().budget();
  const std::size_t count = channel.consumers_.size() + channel.retired_.size();
  if (count == 0) return;
  if (channel.has_many_consumers() && (count > Subscriptions::kFewConsumers || !budget.has_room()))
    return channel.caller_.connection()->releases.add(
        [all = std::make_shared<AbandonedConsumers>(channel)](TurnBudget& slice) {
          return all->release_some(slice);
        });
  const Departure departure = departure_from(channel);
  for (const auto& [tag, consumer] : channel.consumers_) {
    consumer->census_entry_.reset();
    departure.leave_queue(*consumer, budget);
  }
  for (const auto& consumer : channel.retired_) departure.leave_queue(*consumer, budget);
}

AbandonedConsumers::AbandonedConsumers(Subscriptions& channel)
    : departure_(departure_from(channel)),
      is_abandoned_(std::move(channel.is_abandoned_)),
      consumers_(std::exchange(channel.consumers_, {})),
      retired_(std::exchange(channel.retired_, {})) {
  *is_abandoned_ = true;
  Broker& broker = channel.caller_.broker();
  channel.caller_.note_consumers(0);
  charge_.set(broker.memory().account(MemoryUse::connections),
              consumers_.size() * std::uint64_t{kConsumerCost});
  // The answer to its cancellation would give such a consumer its last messages.
  for (const auto& consumer : retired_)
    if (consumer->leaving_ && consumer->no_ack_)
      departure_.leave_queue(*consumer, broker.work().budget());
}

/// The cancelled consumers go first, so that their messages are back before the successor of a
/// single active consumer begins.
bool AbandonedConsumers::release_some(TurnBudget& budget) {
  for (; !retired_.empty() && budget.has_room(); retired_.pop_back())
    departure_.leave_queue(*retired_.back(), budget);
  for (; !consumers_.empty() && budget.has_room(); consumers_.erase(consumers_.begin()))
    departure_.leave_queue(*consumers_.begin()->second, budget);
  return !retired_.empty() || !consumers_.empty();
}

}  // namespace warren::broker
