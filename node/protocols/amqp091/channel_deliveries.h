#pragma once
// The receiving side of a channel: consumers and their deliveries, basic.get and acknowledgements.

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "node/protocols/amqp091/channel_calls.h"
#include "node/protocols/amqp091/channel_consumer.h"
#include "node/protocols/amqp091/channel_topology.h"

namespace warren::broker {

/// Owner: its channel. Invariant: unacked_ is sorted by delivery tag.
class ChannelDeliveries final : public ReplySink {
 public:
  ChannelDeliveries(ChannelCalls& channel, ChannelTopology& names);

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

  void resume_consumers();
  /// Closes the channel when a delivery has been unacknowledged for longer than the consumer
  /// timeout.
  void check_timeouts(Millis now);
  void recheck_permissions();

  // ---- for consumers of this channel
  Session& session() const { return channel_.session(); }
  /// The number of deliveries that the channel's shared prefetch limit still allows.
  std::uint64_t shared_room() const {
    if (shared_prefetch_ == 0) return ConsumerSink::kNoLimit;
    return shared_prefetch_ - std::min(shared_prefetch_, shared_unacked_);
  }
  void write_delivery(ChannelConsumer& consumer, const Delivery& delivery);
  void consumer_cancelled(ChannelConsumer& consumer);

  // ---- direct reply-to (channel_replies.cpp)
  /// Empty if the channel has no reply consumer.
  const std::string& reply_token() const { return reply_token_; }
  void deliver_reply(MessageView message, const BlockRef& block) override;

  // ---- transactions (channel_settle.cpp)
  /// From now on, settlements are deferred until settle_kept() or forget_kept().
  void begin_transactions() { transactional_ = true; }
  bool has_kept() const { return !kept_.empty(); }
  /// Applies the deferred settlements, and then calls `each` for the affected queues.
  void settle_kept(const std::function<void(QueueEndpoint&)>& each);
  /// Discards the deferred settlements, so their deliveries are unacknowledged again.
  void forget_kept();

  struct Info {
    std::size_t consumers, unacked, acks_uncommitted;
    std::uint32_t prefetch, global_prefetch;
    Millis unacked_since;
  };
  Info info() const;

 private:
  struct Unacked {
    std::uint64_t tag;
    HolderId holder;
    Position position;
    QueueEndpoint* queue;  // null = settled already
    Millis since;
    bool counted;           // against the shared prefetch
    std::uint32_t kept{0};  // the 1-based index of the Kept that settles it; 0 = none
  };
  /// A settlement that waits for the commit. It covers the deliveries in [first, last] that are
  /// marked with its number.
  struct Kept {
    std::uint64_t first, last;  // delivery tags
    Settle how;
  };

  /// Unsubscribes. The consumer object stays until the queue has released it.
  void leave(ChannelConsumer& consumer, std::function<void()> then);
  bool may_read_stream(const metadata::QueueDef& def, bool no_ack, const FieldTable& arguments);
  void on_subscribed(const std::string& tag, const metadata::QueueDef& def, bool no_ack,
                     bool no_wait, QueueError refused);
  void consume_replies(std::string tag, bool no_ack, bool no_wait);
  void settle(std::uint64_t tag, bool multiple, Settle how, amqp::MethodId method);
  std::size_t unacked_from(std::uint64_t tag) const;
  void settle_range(std::size_t from, std::size_t to, Settle how, std::uint32_t kept = 0);
  void keep_settle(std::size_t from, std::size_t to, Settle how);
  void trim_unacked();
  /// Keeps a cancelled consumer while it has unsettled deliveries, and drops retired consumers that
  /// have none.
  void retire(std::unique_ptr<ChannelConsumer> consumer);
  void remember_got_from(const std::shared_ptr<QueueEndpoint>& queue);

  ChannelCalls& channel_;
  ChannelTopology& names_;
  std::map<std::string, std::unique_ptr<ChannelConsumer>, std::less<>> consumers_;
  std::vector<std::unique_ptr<ChannelConsumer>> retired_;  // ended; kept for deliveries not settled
  std::size_t retired_look_{64};                           // retired_ is swept at this size
  std::deque<Unacked> unacked_;
  std::string resumed_first_;      // tag of the consumer that was resumed first the last time
  std::size_t settled_inside_{0};  // tombstones in unacked_
  std::uint64_t next_tag_{1};
  std::uint32_t prefetch_;
  std::uint32_t shared_prefetch_{0}, shared_unacked_{0};
  const HolderId get_holder_;
  std::map<metadata::QueueUid, std::shared_ptr<QueueEndpoint>> got_from_;
  std::size_t got_from_look_{64};  // got_from_ is swept at this size
  std::string reply_tag_, reply_token_;
  bool transactional_{false};
  std::vector<Kept> kept_;
  std::size_t kept_count_{0};    // the deliveries that kept_ covers
  std::uint64_t kept_below_{0};  // delivery tags: nothing below it is left to settle
};

}  // namespace warren::broker
