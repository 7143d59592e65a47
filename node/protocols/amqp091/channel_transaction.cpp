// Transactions: publishes and settlements are deferred until the commit.

#include "node/protocols/amqp091/channel_transaction.h"

#include <utility>

namespace warren::broker {

using amqp::ReplyCode;

void ChannelTransaction::on_select() {
  if (!std::exchange(on_, true)) rights_.begin_transaction();
  deliveries_.set_transactional(true);
  channel_.reply(amqp::TxSelectOk{});
}

void ChannelTransaction::keep(KeptPublish message) {
  constexpr std::size_t kAllocationsCost = 64;
  std::size_t bytes = sizeof message + kAllocationsCost + message.block->capacity() +
                      message.queues.size() * sizeof(metadata::QueueUid);
  for (const std::string& key : message.extra_keys) bytes += sizeof(std::string) + key.size();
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
  rights_.begin_transaction();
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

/// Returns false if the commit will be repeated or has failed.
bool ChannelTransaction::may_still_publish() {
  const Result<bool> checked = rights_.check(publishes_, channel_.attempt());
  if (!checked)
    channel_.error(checked.error(), amqp::TxCommit::kId);
  else if (!*checked)
    channel_.repeat_in_next_turn();
  return checked && *checked;
}

/// A failed commit closes the channel, and so returns its deliveries to their queues. An outage
/// closes the connection, which libraries recover together with its consumers.
void ChannelTransaction::on_commit() {
  if (!may_begin_commit()) return rights_.restart();
  if (!may_still_publish()) return;
  rights_.begin_transaction();
  queues_.clear();
  charge_.release(charge_.bytes());
  auto done = [this, resume = channel_.suspend()](TransactionCommit::Outcome outcome) {
    if (outcome == TransactionCommit::Outcome::done)
      channel_.reply(amqp::TxCommitOk{});
    else
      channel_.error(is_refusal(outcome) ? ReplyCode::precondition_failed
                     : outcome == TransactionCommit::Outcome::deleted ? ReplyCode::not_found
                                                                      : ReplyCode::internal_error,
                     failure_text(outcome), amqp::TxCommit::kId);
    resume();
  };
  commit_.start(std::exchange(publishes_, {}), std::move(done));
}

void ChannelTransaction::abandon() {
  commit_.abandon();
  publishes_.clear();
  charge_.release(charge_.bytes());
}

}  // namespace warren::broker
