#pragma once
// The receiving side of a channel: consumers and their deliveries, basic.get and acknowledgements.

#include <string>
#include <string_view>

#include "node/protocols/amqp091/channel_calls.h"
#include "node/protocols/amqp091/channel_consumer.h"
#include "node/protocols/amqp091/channel_topology.h"
#include "node/protocols/amqp091/content.h"

namespace warren::broker {

/// Owner: its channel.
class ChannelDeliveries final : public ReplySink {
 public:
  ChannelDeliveries(ChannelCalls& channel, ChannelTopology& names)
      : channel_(channel), names_(names), subscriptions_(channel) {}

  void on_qos(std::string_view arguments);
  void on_consume(std::string_view arguments);
  void on_cancel(std::string_view arguments);
  void on_get(std::string_view arguments);
  void on_ack(std::string_view arguments);
  void on_nack(std::string_view arguments);
  void on_reject(std::string_view arguments);
  void on_recover(amqp::MethodId id, std::string_view arguments);
  /// Requeues all unacknowledged deliveries.
  void release();

  bool is_settling() const { return subscriptions_.is_settling(); }
  Subscriptions& subscriptions() { return subscriptions_; }
  /// Closes the channel when a delivery has been unacknowledged for longer than the consumer
  /// timeout.
  void check_timeouts(Millis now);
  void describe(ChannelInfo& info) const;

  // ---- for consumers of this channel
  void write_delivery(ChannelConsumer& consumer, const Delivery& delivery);
  void consumer_cancelled(const std::string& tag);

  // ---- direct reply-to (channel_replies.cpp)
  /// Empty if the channel has no reply consumer.
  const std::string& reply_token() const { return reply_token_; }
  void deliver_reply(MessageView message, const BlockRef& block) override;

 private:
  void write_got(const Subscriptions::Got& got);
  void consume_replies(std::string tag, bool no_ack, bool no_wait);
  void settle(std::uint64_t tag, bool multiple, Settle how, amqp::MethodId method);
  /// Returns false if the deliveries up to `tag` are few. Otherwise later requests wait meanwhile.
  bool settle_in_slices(std::uint64_t tag, Settle how, bool confirms_recovery = false);

  ChannelCalls& channel_;
  ChannelTopology& names_;
  Subscriptions subscriptions_;
  ContentWriter content_{channel_};
  std::string reply_tag_, reply_token_;
  std::string get_queue_;  // of the latest basic.get
};

}  // namespace warren::broker
