// Transactions: publishes and settlements are deferred until the commit.

#include "node/protocols/amqp091/channel_transaction.h"

#include <algorithm>
#include <utility>

#include "node/broker/fairness/fair_admission.h"

namespace warren::broker {

using amqp::ReplyCode;

void ChannelTransaction::on_select() {
  on_ = true;
  deliveries_.begin_transactions();
  channel_.reply(amqp::TxSelectOk{});
}

void ChannelTransaction::keep(KeptPublish message) {
  constexpr std::size_t kAllocationsCost = 64;
  const std::size_t bytes = sizeof message + kAllocationsCost + message.block->capacity() +
                            message.queues.size() * sizeof(metadata::QueueUid);
  if (const auto room = charge_.add(bytes); !room)
    return channel_.error(ReplyCode::precondition_failed, room.error().text,
                          amqp::BasicPublish::kId);
  for (const metadata::QueueUid uid : message.queues) queues_.try_emplace(uid, false);
  publishes_.push_back(std::move(message));
}

void ChannelTransaction::on_rollback() {
  charge_.release(charge_.bytes());
  publishes_.clear();
  queues_.clear();
  deliveries_.forget_kept();
  channel_.reply(amqp::TxRollbackOk{});
}

/// A commit can wait only before it begins, because a message that was sent may have been stored.
/// Returns false if the commit will be repeated or has failed.
bool ChannelTransaction::may_begin_commit() {
  const QueueEndpoint* unavailable = deliveries_.find_unavailable_kept();
  for (auto& [uid, was_unavailable] : queues_) {
    const auto queue = channel_.broker().queues().endpoint(uid);
    if (!queue && was_unavailable) {
      channel_.error(ReplyCode::internal_error,
                     "nothing was committed: a queue was deleted while it was unavailable",
                     amqp::TxCommit::kId);
      return false;
    }
    was_unavailable = queue && !queue->takes_publishes();
    if (was_unavailable) unavailable = queue.get();
  }
  if (unavailable == nullptr) return true;
  const Error error = channel_.error_of(QueueError::home_down, unavailable->def());
  if (is_outage(error) && channel_.retries(error)) return false;
  if (!channel_.attempt().outage_since) return true;
  channel_.error(ReplyCode::internal_error, "nothing was committed: " + error.text,
                 amqp::TxCommit::kId);
  return false;
}

/// Applies the deferred publishes, and the settlements when every queue has stored those. A failed
/// commit therefore returns its deliveries to their queues.
void ChannelTransaction::on_commit() {
  if (!may_begin_commit()) return;
  queues_.clear();
  charge_.release(charge_.bytes());
  failure_ = Failure::none;
  stage_ = Stage::publishing;
  done_ = [this, resume = channel_.suspend()] {
    if (failure_ == Failure::none)
      channel_.reply(amqp::TxCommitOk{});
    else if (failure_ == Failure::refused)
      channel_.error(ReplyCode::precondition_failed, "partial tx completion", amqp::TxCommit::kId);
    else  // This closes the connection, which libraries recover together with its consumers.
      channel_.error(ReplyCode::internal_error, "partial tx completion: a queue is unavailable",
                     amqp::TxCommit::kId);
    resume();
  };
  waiting_ = 1;  // held until everything has been handed over
  publishes_.empty() || channel_.broker().flow().turn_has_room() ? publish_some() : wait_for_room();
}

void ChannelTransaction::wait_for_room() {
  auto go_on = [this, alive = channel_.alive()] {
    if (!alive.expired()) publish_some();
  };
  channel_.broker().flow().fairness().when_admitted(channel_.session(), std::move(go_on));
}

/// A commit that exceeds the budget of a turn goes on in the next.
void ChannelTransaction::publish_some() {
  publish_(publishes_);
  if (!publishes_.empty()) return wait_for_room();
  if (--waiting_ == 0) settle();
}

/// Requires: every queue has answered the publishes.
void ChannelTransaction::settle() {
  batches_.clear();
  stage_ = Stage::settling;
  if (failure_ != Failure::none || deliveries_.kept_count() == 0) return wait_for_disc();
  waiting_ = 1;
  const auto ask = [this](QueueEndpoint& queue) {
    ++waiting_;
    queue.ask_settled([this, alive = channel_.alive()](const Asked<bool>& answer) {
      if (alive.expired()) return;
      if (answer.error == QueueError::home_down) failure_ = Failure::outage;
      if (--waiting_ == 0) continue_after_turn(Stage::settled);
    });
  };
  const auto all_asked = [this] {
    if (--waiting_ == 0) continue_after_turn(Stage::settled);
    channel_.session().touch();  // A connection.close may wait.
  };
  if (deliveries_.kept_count() > LongSettlement::kSettledAtOnce)
    return deliveries_.long_settlement().start_commit(ask, all_asked);
  deliveries_.settle_kept(ask);
  all_asked();
}

void ChannelTransaction::await(const PublishBatchRef& batch) {
  ++waiting_;
  batches_.push_back(batch);
}

void ChannelTransaction::settled(const PublishBatch& batch) {
  if (!batch.rejected.empty()) failure_ = std::max(failure_, Failure::refused);
  for (const Refusal& refusal : batch.refusals)
    if (refusal.reason == RefusalReason::outage || refusal.reason == RefusalReason::unknown_route)
      failure_ = Failure::outage;
  if (--waiting_ != 0) return;
  deliveries_.kept_count() != 0 ? continue_after_turn(Stage::published) : settle();
}

/// The messages of a requested commit are all published. Its deliveries are settled only if those
/// messages are stored by now, and otherwise return to their queues with the channel.
void ChannelTransaction::abandon() {
  while (stage_ == Stage::publishing && !publishes_.empty()) publish_(publishes_);
  publishes_.clear();
  charge_.release(charge_.bytes());
  const bool is_stored =
      failure_ == Failure::none &&
      std::ranges::all_of(batches_, [](const auto& batch) { return batch->settled(); });
  if (publishing() && is_stored) deliveries_.settle_kept([](QueueEndpoint&) {});
  for (auto& batch : batches_) batch->abandon();
  batches_.clear();
}

/// A queue that is giving its answer must not be called.
void ChannelTransaction::continue_after_turn(Stage stage) {
  stage_ = stage;
  channel_.want_flush();
}

bool ChannelTransaction::continue_commit() {
  if (stage_ != Stage::published && stage_ != Stage::settled) return false;
  stage_ == Stage::published ? settle() : wait_for_disc();
  return true;
}

void ChannelTransaction::wait_for_disc() {
  stage_ = Stage::idle;
  channel_.broker().when_durable([this, alive = channel_.alive()] {
    if (alive.expired() || !done_) return;
    auto done = std::move(done_);
    done_ = nullptr;
    done();
  });
}

}  // namespace warren::broker
