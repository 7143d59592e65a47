// Requests from this node to a replicated queue. They wait for a leader, and each one's
// PendingRequest says whether it is repeated.

#include <memory>
#include <utility>

#include "node/queues/group/group_queue.h"
#include "node/queues/handover/client_consumers.h"

namespace warren::broker {

template <class Answer, class Send>
void GroupQueue::send_to_leader(const PendingRequest& pending, HolderId holder, Send send,
                                std::function<void(const Answer&)> done) {
  // The callbacks below are copied many times, and `done` may hold a whole request.
  const auto answered = std::make_shared<const decltype(done)>(std::move(done));
  const auto fail = [answered](QueueError error) {
    Answer failure{};
    failure.error = error;
    (*answered)(failure);
  };
  if (deleted_) return fail(QueueError::gone);
  const auto again = [=, this] {
    pending.is_abandoned() ? fail(QueueError::expired)
                           : send_to_leader(pending, holder, send, *answered);
  };
  const auto give_up = [fail] { fail(QueueError::home_down); };
  if (!check_session() || !is_ready_for_requests()) return wait(again, give_up, holder);
  send([=, this](const Answer& answer) {
    if (answer.error != QueueError::home_down || deleted_) return (*answered)(answer);
    lose_leader();
    pending.is_safe_to_repeat() ? wait(again, give_up, holder) : give_up();
  });
}

template <class T>
void GroupQueue::ask(void (QueueEndpoint::*question)(std::function<void(Asked<T>)>),
                     std::function<void(Asked<T>)> done) {
  send_to_leader<Asked<T>>(
      PendingRequest(RequestKind::question), 0,
      [this, question](const auto& on_answer) { ((*way_.queue).*question)(on_answer); },
      std::move(done));
}

void GroupQueue::get(HolderId holder, bool no_ack, std::function<void(const GetResult&)> done) {
  send_to_leader(
      PendingRequest(RequestKind::get), holder,
      [this, holder, no_ack](const auto& on_answer) { consumers().get(holder, no_ack, on_answer); },
      std::move(done));
}

void GroupQueue::request(HolderId holder, const LeaderRequest& request, const OnReply& done) {
  if (const auto* step_down = std::get_if<StepDown>(&request)) {
    if (ClientConsumer* member = consumers().find(holder)) member->step_down(*step_down);
    return;
  }
  if (const auto* hand_over = std::get_if<HandOver>(&request)) {
    if (!deleted_) consumers().hand_over(holder, *hand_over);
    return;
  }
  if (std::holds_alternative<CancelNotice>(request)) {
    if (deleted_) return;
    consumers().forget_former();
    if (serving_) return way_.queue->request(holder, request, {});  // ahead of the unsubscription
  }
  send_to_leader<LeaderReply>(
      PendingRequest(RequestKind::question), holder,
      [this, holder, request](const auto& on_answer) {
        way_.queue->request(holder, request, on_answer);
      },
      [this, done](const LeaderReply& reply) {
        if (done) done(deleted_ ? LeaderReply{QueueError::gone} : reply);
      });
}

void GroupQueue::purge(const PendingRequest& request,
                       std::function<void(Asked<std::uint64_t>)> done) {
  send_to_leader<Asked<std::uint64_t>>(
      request, 0, [this, request](const auto& on_answer) { way_.queue->purge(request, on_answer); },
      std::move(done));
}

/// A leader that hears of this node only after it has begun to serve may ignore what its clients
/// hold or have settled, and does not say so. The answer is therefore certain only if one leader
/// has delivered the messages and answered. A caller that needs this certainty asks right after its
/// settlement.
void GroupQueue::ask_settled(std::function<void(Asked<bool>)> done) {
  const bool is_certain = !(consumers_ && consumers_->take_doubt()) && serving_;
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
