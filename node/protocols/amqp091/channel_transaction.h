#pragma once
// The transaction of a channel: the publishes that are deferred until the commit.

#include <functional>
#include <map>
#include <utility>

#include "node/broker/memory/transaction_room.h"
#include "node/clients/commit_rights.h"
#include "node/clients/transaction_commit.h"
#include "node/protocols/amqp091/channel_calls.h"

namespace warren::broker {

/// Owner: its channel.
class ChannelTransaction {
 public:
  /// `returned` gets the mandatory messages without a route.
  ChannelTransaction(ChannelCalls& channel, Subscriptions& deliveries, MessageWriter& writer,
                     std::function<void(MessageView)> returned)
      : channel_(channel),
        deliveries_(deliveries),
        charge_(channel.session()),
        rights_(channel),
        commit_({channel, deliveries, writer, std::move(returned),
                 [&channel] { channel.want_flush(); }}) {}

  bool on() const { return on_; }
  void on_select();
  void on_commit();
  void on_rollback();
  /// Closes the channel if the node has no memory for the message.
  void keep(KeptPublish message);
  std::size_t publishes() const { return publishes_.size(); }

  TransactionCommit& commit() { return commit_; }
  const TransactionCommit& commit() const { return commit_; }
  /// The client has gone, so no reply is sent.
  void abandon();

 private:
  bool may_begin_commit();
  bool may_still_publish();

  ChannelCalls& channel_;
  Subscriptions& deliveries_;
  TransactionCharge charge_;
  CommitRights rights_;
  bool on_{false};
  KeptPublishes publishes_;
  // The queues of those messages, and whether the waiting commit has found each one unavailable.
  std::map<metadata::QueueUid, bool> queues_;
  TransactionCommit commit_;
};

}  // namespace warren::broker
