#pragma once
// Transactions of a channel: publishes kept until the commit, and whom its answer waits for
// (PUB-04, PUB-05).

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "node/protocols/amqp091/channel_calls.h"
#include "node/protocols/amqp091/channel_deliveries.h"

namespace warren::broker {

/// A message that waits for the commit.
struct KeptPublish {
  BlockRef block;  // one record
  bool mandatory;
  bool unreachable;  // some queue's node was down when the message came
  std::string reply_token;
  std::vector<metadata::QueueUid> queues;  // through the default exchange: none, see route_of()
  std::vector<std::string> extra_keys;     // of CC and BCC, through the default exchange
};

/// Owner: its channel.
class ChannelTransaction {
 public:
  /// Sends kept messages to their queues.
  using Publish = std::function<void(const std::vector<KeptPublish>&)>;

  ChannelTransaction(ChannelCalls& channel, ChannelDeliveries& deliveries, Publish publish)
      : channel_(channel), deliveries_(deliveries), publish_(std::move(publish)) {}

  bool on() const { return on_; }
  void on_select();
  void on_commit();
  void on_rollback();
  void keep(KeptPublish message) { publishes_.push_back(std::move(message)); }
  std::size_t publishes() const { return publishes_.size(); }

  // ---- while it commits
  /// Publishes of a commit are on their way: the channel's state is neither before nor behind it.
  bool publishing() const { return waiting_ > settles_waiting_ && done_; }
  /// The batch goes to its queues, and settled() follows.
  void await(const PublishBatchRef& batch);
  void settled(const PublishBatch& batch);
  /// What was settled must be as durable as what was published. False: no commit waits for that.
  bool end_commit();
  /// The client is gone: nobody is to be told.
  void abandon();

 private:
  void answered();
  void wait_for_disc();

  ChannelCalls& channel_;
  ChannelDeliveries& deliveries_;
  const Publish publish_;
  bool on_{false};
  std::vector<KeptPublish> publishes_;
  std::uint32_t waiting_{0};              // answers to the commit under way that are still to come
  std::uint32_t settles_waiting_{0};      // those of them that speak of settlements only
  std::vector<PublishBatchRef> batches_;  // of the commit under way
  std::function<void()> done_;
  bool settles_{false};  // the commit under way also settles
  bool failed_{false};   // some queue refused a part of it
  bool due_{false};      // it waits for the queues' turn only
};

}  // namespace warren::broker
