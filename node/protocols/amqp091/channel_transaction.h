#pragma once
// The transaction of a channel: the publishes that are deferred until the commit, and the queues
// that the commit's reply waits for.

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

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
      : channel_(channel), deliveries_(deliveries), publish_(std::move(publish)) {}

  bool on() const { return on_; }
  void on_select();
  void on_commit();
  void on_rollback();
  void keep(KeptPublish message) { publishes_.push_back(std::move(message)); }
  std::size_t publishes() const { return publishes_.size(); }

  // ---- during a commit
  /// Whether a commit's publishes are in flight, so that the transaction is only partly applied.
  bool publishing() const { return waiting_ > settles_waiting_ && done_; }
  /// Registers a batch that is being sent to its queues. settled() follows.
  void await(const PublishBatchRef& batch);
  void settled(const PublishBatch& batch);
  /// Makes the settlements as durable as the publishes. Returns false if no commit is waiting for
  /// that.
  bool end_commit();
  /// The client has gone, so no reply is sent.
  void abandon();

 private:
  void publish_some();
  void wait_for_room();
  void answered();
  void wait_for_disc();

  ChannelCalls& channel_;
  Subscriptions& deliveries_;
  const Publish publish_;
  bool on_{false};
  KeptPublishes publishes_;
  std::uint32_t waiting_{0};              // outstanding answers for the current commit
  std::uint32_t settles_waiting_{0};      // those that concern only settlements
  std::vector<PublishBatchRef> batches_;  // of the commit under way
  std::function<void()> done_;
  bool settles_{false};  // the commit under way also settles
  bool failed_{false};   // some queue refused a part of it
  bool due_{false};      // the commit waits only for the queues' turn
};

}  // namespace warren::broker
