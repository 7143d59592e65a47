#pragma once
// The transaction of a channel: the publishes that are deferred until the commit, and the queues
// that the commit's reply waits for.

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "node/broker/memory/transaction_room.h"
#include "node/clients/message_writer.h"
#include "node/clients/subscriptions.h"
#include "node/protocols/amqp091/channel_calls.h"

namespace warren::broker {

/// Owner: its channel.
class ChannelTransaction {
 public:
  /// Takes as many messages from the front as one turn may publish, and sends them to their queues.
  using Publish = std::function<void(KeptPublishes&)>;

  ChannelTransaction(ChannelCalls& channel, Subscriptions& deliveries, Publish publish)
      : channel_(channel),
        deliveries_(deliveries),
        publish_(std::move(publish)),
        charge_(channel.session()) {}

  bool on() const { return on_; }
  void on_select();
  void on_commit();
  void on_rollback();
  /// Closes the channel if the node has no memory for the message.
  void keep(KeptPublish message);
  std::size_t publishes() const { return publishes_.size(); }

  // ---- during a commit
  /// Whether a commit's publishes are in flight, so that the transaction is only partly applied.
  bool publishing() const { return stage_ == Stage::publishing || stage_ == Stage::published; }
  /// Registers a batch that is being sent to its queues. settled() follows.
  void await(const PublishBatchRef& batch);
  void settled(const PublishBatch& batch);
  /// Takes the step that was left for the end of the turn. Returns false if there is none.
  bool continue_commit();
  /// The client has gone, so no reply is sent.
  void abandon();

 private:
  enum class Stage : std::uint8_t { idle, publishing, published, settling, settled };
  enum class Failure : std::uint8_t { none, refused, outage };

  bool may_begin_commit();
  void publish_some();
  void wait_for_room();
  void settle();
  void continue_after_turn(Stage stage);
  void wait_for_disc();

  ChannelCalls& channel_;
  Subscriptions& deliveries_;
  const Publish publish_;
  TransactionCharge charge_;
  bool on_{false};
  KeptPublishes publishes_;
  // The queues of those messages, and whether the waiting commit has found each one unavailable.
  std::map<metadata::QueueUid, bool> queues_;
  std::uint32_t waiting_{0};              // outstanding answers for the current commit
  std::vector<PublishBatchRef> batches_;  // of the commit under way
  std::function<void()> done_;
  Stage stage_{Stage::idle};
  Failure failure_{Failure::none};
};

}  // namespace warren::broker
