#pragma once
// What a channel gets from queues: its consumers and their deliveries, basic.get, acknowledgements.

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
  /// Gives everything back to its queues.
  void release();

  void resume_consumers();
  /// Closes the channel when a delivery has waited too long for its ack (CNS-22).
  void check_timeouts(Millis now);
  void recheck_permissions();

  // ---- for consumers of this channel
  Session& session() const { return channel_.session(); }
  /// What the shared prefetch leaves.
  std::uint64_t shared_room() const {
    if (shared_prefetch_ == 0) return ConsumerSink::kNoLimit;
    return shared_prefetch_ - std::min(shared_prefetch_, shared_unacked_);
  }
  void write_delivery(ChannelConsumer& consumer, const Delivery& delivery);
  void consumer_cancelled(ChannelConsumer& consumer);

  // ---- direct reply-to (channel_replies.cpp)
  /// "" when the channel has no consumer of replies.
  const std::string& reply_token() const { return reply_token_; }
  void deliver_reply(MessageView message, const BlockRef& block) override;

  // ---- transactions (channel_settle.cpp)
  /// From here on settlements are kept until settle_kept() or forget_kept().
  void begin_transactions() { transactional_ = true; }
  bool has_kept() const { return !kept_.empty(); }
  /// `each` is called for the queues of what was kept, when they have been told.
  void settle_kept(const std::function<void(QueueEndpoint&)>& each);
  /// Takes the marks of those that are not settled: they are the client's again.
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
    std::uint32_t kept{0};  // a transaction settles it: the number of the Kept, from 1
  };
  /// One settlement that waits for the commit: of those in [first, last] that are marked with its
  /// number.
  struct Kept {
    std::uint64_t first, last;  // delivery tags
    Settle how;
  };

  /// Unsubscribes; the consumer, ended or about to be, stays until the queue let it go.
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
  /// Keeps an ended consumer for its deliveries; forgets those that have none left.
  void retire(std::unique_ptr<ChannelConsumer> consumer);
  void remember_got_from(const std::shared_ptr<QueueEndpoint>& queue);

  ChannelCalls& channel_;
  ChannelTopology& names_;
  std::map<std::string, std::unique_ptr<ChannelConsumer>, std::less<>> consumers_;
  std::vector<std::unique_ptr<ChannelConsumer>> retired_;  // ended; kept for deliveries not settled
  std::size_t retired_look_{64};                           // look through retired_ at this size
  std::deque<Unacked> unacked_;
  std::string resumed_first_;      // tag of the consumer that was resumed first the last time
  std::size_t settled_inside_{0};  // tombstones in unacked_
  std::uint64_t next_tag_{1};
  std::uint32_t prefetch_;
  std::uint32_t shared_prefetch_{0}, shared_unacked_{0};
  const HolderId get_holder_;
  std::map<metadata::QueueUid, std::shared_ptr<QueueEndpoint>> got_from_;
  std::size_t got_from_look_{64};  // look through got_from_ at this size
  std::string reply_tag_, reply_token_;
  bool transactional_{false};
  std::vector<Kept> kept_;
  std::size_t kept_count_{0};    // deliveries that they name
  std::uint64_t kept_below_{0};  // delivery tags: nothing below it is left to settle
};

}  // namespace warren::broker
