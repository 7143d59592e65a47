#pragma once
// A consumer as its channel keeps it: the sink that a queue delivers into.

#include "node/clients/subscriptions.h"

namespace warren::broker {

class ChannelDeliveries;

/// Owner: its channel.
class ChannelConsumer final : public Subscription {
 public:
  explicit ChannelConsumer(ChannelDeliveries& channel) : channel_(channel) {}

  void on_delivery(const Delivery& delivery) override;

 private:
  void on_cancelled() override;

  ChannelDeliveries& channel_;
};

}  // namespace warren::broker
