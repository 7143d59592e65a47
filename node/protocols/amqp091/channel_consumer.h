#pragma once
// A consumer as its channel keeps it: the sink that a queue delivers into.

#include "node/queues/queue/queue_api.h"

#include <memory>
#include <string>

namespace warren::broker {

class ChannelDeliveries;

/// Owner: its channel.
class ChannelConsumer final : public ConsumerSink {
 public:
  ChannelConsumer(ChannelDeliveries& channel, std::shared_ptr<QueueEndpoint> queue, std::string tag,
                  HolderId holder, bool no_ack);

  bool can_take() const override;
  std::uint64_t room() const override;
  void deliver(const Delivery& delivery) override;
  void cancelled() override;

  const std::string& tag() const { return tag_; }
  HolderId holder() const { return holder_; }
  bool no_ack() const { return no_ack_; }
  bool of_stream() const { return type_ == metadata::QueueType::stream; }
  /// A shared prefetch concerns classic queues: others are refused behind it, and go on as before it (CNS-08).
  bool shares_limits() const { return type_ == metadata::QueueType::classic; }
  const std::shared_ptr<QueueEndpoint>& queue() const { return queue_; }
  bool shared_limit{false};   ///< counts against the channel's shared prefetch
  bool leaving{false};        ///< the queue may still deliver: this object must stay
  Millis timeout_ms{0};             ///< Broker::consumer_timeout of its queue,
  std::uint64_t timeout_epoch{0};   ///< as it was at this policy_epoch()
  mutable bool starved{false};  ///< refused a delivery; must be resumed

 private:
  ChannelDeliveries& channel_;
  std::shared_ptr<QueueEndpoint> queue_;
  std::string tag_;
  HolderId holder_;
  bool no_ack_;
  metadata::QueueType type_;  ///< of the queue: asked for each delivery
};

}  // namespace warren::broker
