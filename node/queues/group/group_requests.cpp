// Requests from this node to a replicated queue. They are repeated at the next leader.

#include <utility>

#include "node/queues/group/group_queue.h"

namespace warren::broker {

template <class T>
void GroupQueue::ask(void (QueueEndpoint::*question)(std::function<void(Asked<T>)>),
                     std::function<void(Asked<T>)> done) {
  if (deleted_) return done({T{}, QueueError::gone});
  const auto again = [this, question, done] { ask(question, done); };
  const auto give_up = [done] { done({T{}, QueueError::home_down}); };
  if (!is_ready_for_requests()) return wait(again, give_up);
  ((*way_.queue).*question)([this, done, again, give_up](Asked<T> answer) {
    if (answer.error != QueueError::home_down || deleted_) return done(std::move(answer));
    lose_leader();
    wait(again, give_up);
  });
}

void GroupQueue::purge(std::function<void(Asked<std::uint64_t>)> done) {
  ask(&QueueEndpoint::purge, std::move(done));
}

/// A leader that hears of this node only after it has begun to serve may ignore what its clients
/// hold or have settled, and does not say so. The answer is therefore certain only if one leader
/// has delivered the messages and answered. A caller that needs this certainty asks right after its
/// settlement.
void GroupQueue::ask_settled(std::function<void(Asked<bool>)> done) {
  const bool is_certain = !std::exchange(asked_.in_doubt, false) && serving_;
  ask<bool>(&QueueEndpoint::ask_settled,
            [this, is_certain, epoch = epoch_, done = std::move(done)](Asked<bool> answer) {
              answer.value = answer.value && is_certain && epoch == epoch_;
              done(answer);
            });
}

void GroupQueue::ask_depth(std::function<void(Asked<QueueDepth>)> done) {
  ask(&QueueEndpoint::ask_depth, std::move(done));
}
void GroupQueue::ask_stats(std::function<void(Asked<QueueStats>)> done) {
  ask(&QueueEndpoint::ask_stats, std::move(done));
}
void GroupQueue::ask_consumers(std::function<void(Asked<std::vector<ConsumerInfo>>)> done) {
  ask(&QueueEndpoint::ask_consumers, std::move(done));
}

/// The answer to a declare waits for the leader, and the queue may not expire as if nobody had
/// declared it.
void GroupQueue::touched() {
  if (deleted_) return;
  const auto again = [this] { touched(); };
  if (!serving_) return wait(again, [] {});
  if (!way_.remote) return way_.queue->touched();
  way_.remote->touch([this, again](QueueError error) {
    if (error != QueueError::home_down || deleted_) return;
    lose_leader();
    wait(again, [] {});
  });
}

void GroupQueue::set_paused(bool paused) {
  if (serving_) way_.queue->set_paused(paused);
}

}  // namespace warren::broker
