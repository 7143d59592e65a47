#include "tests/simulation/delays/delay_operator.h"

#include <algorithm>

#include "node/queues/queue/queue.h"

namespace warren::simulation {

std::string DelayOperator::name(MessageId id) {
  published_.push_back(id);
  return std::to_string(id.value());
}

void DelayOperator::act(int slot, broker::Broker& broker) {
  using broker::DelayedAction, broker::DelayedSearch;
  const auto queue = broker.queues().queue(delay_);
  if (!queue || published_.empty()) return;
  Request& request = requests_[slot];
  if (request.queue.lock() != queue) {
    const std::size_t age = world_.prng.below(std::min<std::size_t>(published_.size(), 30));
    request = {queue, published_[published_.size() - 1 - age], world_.prng.chance(1, 2), nullptr};
    request.search = std::make_unique<DelayedSearch>(
        DelayedSearch::Request{request.cancels ? DelayedAction::cancel : DelayedAction::release,
                               {std::to_string(request.id.value())}});
  }
  const DelayedSearch::Step step = request.search->step(*queue);
  const DelayedSearch::Outcome& outcome = request.search->outcome();
  if (outcome.handled != 0)
    request.cancels ? target_.may_stay_away(request.id) : target_.may_come_early(request.id);
  if (step != DelayedSearch::Step::done) return;
  queue->ask_settled(
      [this, id = request.id, cancels = request.cancels, outcome](broker::Asked<bool> settled) {
        if (settled.error == broker::QueueError::none) on_answer(id, cancels, outcome);
      });
  requests_.erase(slot);
}

void DelayOperator::on_answer(MessageId id, bool cancels,
                              const broker::DelayedSearch::Outcome& outcome) {
  if (outcome.found_ids.empty()) return;
  ++answers_[outcome.handled == 0 ? "too late" : cancels ? "cancelled" : "released"];
  cancels&& outcome.handled != 0 ? target_.cancelled(id) : target_.must_come(id);
}

}  // namespace warren::simulation
