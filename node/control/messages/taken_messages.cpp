#include "node/control/messages/taken_messages.h"

#include <utility>

#include "node/clients/transaction_commit.h"

namespace warren::server {
namespace {

Arrival arrival_of_commit(broker::CommitResult result) {
  if (result == broker::CommitResult::stored) return Arrival::stored;
  if (result == broker::CommitResult::full) return Arrival::refused;
  return is_uncertain(result) ? Arrival::unknown : Arrival::unreachable;
}

}  // namespace

bool moves_atomically(broker::Broker& broker, const metadata::QueueDef& source,
                      const metadata::QueueDef& target) {
  return broker::AtomicCommit::takes_part(source) &&
         broker::AtomicCommit::can_receive(broker.queues(), target);
}

broker::PublishBatchRef send_taken(WorkShell& shell, const std::shared_ptr<broker::Queue>& source,
                                   broker::HolderId holder, broker::QueueEndpoint& target,
                                   std::vector<TakenMessage> messages, ArrivalCheck::Done done,
                                   bool forbids_drops) {
  broker::Broker& broker = *shell.running_broker();
  const metadata::QueueUid uid = target.def().uid;
  const broker::PublisherTraits traits{.forbids_drops =
                                           forbids_drops && has_lasting_transfers(broker)};
  for (const TakenMessage& message : messages) broker.flow().count_bytes(message.record->size());
  if (moves_atomically(broker, source->def(), target.def())) {
    const auto commit = broker::make_atomic_commit(broker);
    broker::CommitSettlement removal{holder, broker::Settle::ack, {}};
    for (TakenMessage& message : messages) {
      commit->add(std::move(message.record), {&uid, 1});
      removal.positions.push_back(message.position);
    }
    commit->set_publisher(nullptr, traits);
    commit->settle(source, {std::move(removal)}, true);
    commit->start([&shell, done = std::move(done)](broker::CommitResult result) {
      // The queue that answers must not be called.
      shell.defer([done, result] { done(arrival_of_commit(result)); });
    });
    return nullptr;
  }
  broker::PublishBatchRef batch(
      new broker::PublishBatch(std::make_shared<ArrivalCheck>(shell, uid, std::move(done))));
  batch->block = std::move(messages.front().record);
  batch->count = 1;
  batch->traits = traits;
  batch->traits.role = broker::PublisherTraits::Role::mover;
  const broker::RecordRef record{0, 0};
  batch->expect();
  target.publish(*batch, {&record, 1});
  batch->answered();
  return batch;
}

}  // namespace warren::server
