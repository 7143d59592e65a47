#pragma once
// Consuming for every protocol and the HTTP API: a client's consumers, its prefetch limits, and the
// deliveries that it has not acknowledged. The protocol writes the deliveries themselves.

#include <algorithm>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/bound.h"
#include "node/clients/caller.h"
#include "node/clients/consumer_timeout.h"
#include "node/clients/long_settlement.h"
#include "node/clients/unacked_room.h"

namespace warren::broker {

class Subscriptions;

/// Whether clients get the answers of RabbitMQ 4.3. That depends on the cluster's level and not on
/// a queue's, because libraries choose their features by the announced version.
inline bool follows_4_3(const Broker& broker) {
  return broker.catalogue().cluster().level >= metadata::CompatLevel::v4_3;
}

/// One consumer. A protocol derives from it: on_delivery() calls Subscriptions::hold and writes the
/// message into the connection's output. Owner: its Subscriptions.
class Subscription : public ConsumerSink {
 public:
  bool can_take() const final;
  bool has_memory_for(std::size_t bytes, const Block* block) final;
  std::uint64_t room() const final;
  /// A fault of a protocol may leave half a frame in the output, so it must not count as a fault of
  /// the queue.
  void deliver(const Delivery& delivery) noexcept final {
    if (!*is_abandoned_) on_delivery(delivery);
  }
  void cancelled() final;

  const std::string& tag() const { return tag_; }
  bool of_stream() const { return type_ == metadata::QueueType::stream; }
  /// Requires: the consumer has been passed to Subscriptions::subscribe.
  QueueEndpoint& queue() const { return *queue_; }
  HolderId holder() const { return holder_; }

  /// The number of deliveries that the consumer may still take, in a protocol whose clients grant
  /// credit. The protocol counts it down, and calls Subscriptions::resume after it has raised it.
  /// Requires: a consumer that does not acknowledge has kNoLimit, or 0 until its first delivery.
  std::uint64_t credit{kNoLimit};

 protected:
  virtual void on_delivery(const Delivery& delivery) = 0;
  /// Called when the server has cancelled the consumer, because its queue is gone or the client has
  /// lost the read permission.
  virtual void on_cancelled() = 0;
  /// With TimeoutAnswer::release: the deliveries with these tags are going back to the queue.
  virtual void on_timed_out(std::span<const std::uint64_t>) {}
  /// Called when the client has settled all deliveries that had timed out.
  virtual void on_timed_out_settled() {}

  /// If this is set, all deliveries of the consumer time out with the first one.
  bool times_out_as_one{false};

  /// If this is set, listings show it instead of the tag, which must be unique.
  const char* listed_tag{nullptr};

 private:
  friend class AbandonedConsumers;
  friend class Subscriptions;

  /// A shared prefetch limit applies only to classic queues.
  bool shares_limits() const { return type_ == metadata::QueueType::classic || shared_limit_; }

  Subscriptions* owner_{nullptr};
  const bool* is_abandoned_{nullptr};  // if it is true, the owner may have been destroyed
  std::shared_ptr<QueueEndpoint> queue_;
  std::string tag_;
  HolderId holder_{0};
  bool no_ack_{false};
  metadata::QueueType type_{};
  bool shared_limit_{false};     // counts against the shared prefetch
  bool leaving_{false};          // the queue may still deliver, so this object must stay
  mutable bool starved_{false};  // has refused a delivery, and must be resumed
  bool awaits_memory_{false};    // takes nothing until it is resumed
  std::uint32_t timed_out_{0};   // deliveries that have gone back, and are not settled yet
  ConsumerTimeout timeout_;
  std::unique_ptr<HabitCensus::Entry> census_entry_;  // null after the consumer's end
};

/// Owner: the object that owns the Caller. Callbacks run synchronously or later, but never after
/// the Caller has been closed. Invariant: unacked_ is sorted by delivery tag.
class Subscriptions final : private SessionDebts::Holdings {
 public:
  /// Settle::failed counts as a failure in queues of level 4.3, and with `fails_at_every_level` in
  /// all quorum queues.
  explicit Subscriptions(Caller& caller, bool fails_at_every_level = false);

  /// Sets the prefetch limit of each consumer that subscribes from now on, and ends a shared limit.
  /// 0 means no limit.
  void set_prefetch(std::uint32_t count);
  /// Sets one prefetch limit for all consumers of classic queues together.
  void set_shared_prefetch(std::uint32_t count);

  /// The protocol fills in tag, no_ack, exclusive, outlasts_outage and arguments of `spec`. `done`
  /// is called only if this call succeeds. Requires: the Caller has a connection.
  /// Errors: those of Caller::readable_queue; conflict: the tag is in use; exhausted: too many
  /// consumers; invalid_argument and unsupported: the queue takes no such consumer.
  Result<void> subscribe(std::string_view queue_name, ConsumerSpec spec,
                         std::unique_ptr<Subscription> sink,
                         std::function<void(const Result<void>&)> done);
  bool has(std::string_view tag) const { return consumers_.contains(tag); }
  /// `done` may be empty. It is called when deliveries have stopped and, if this was the last
  /// consumer of an auto-delete queue, the queue is gone. Requires: has(tag).
  void cancel(const std::string& tag, std::function<void()> done);
  /// Returns the unacknowledged deliveries of a consumer that has been cancelled to their queue.
  void requeue_of(HolderId holder);
  /// Counts and traces a delivery, and keeps it until it is settled. Returns its delivery tag.
  std::uint64_t hold(const Subscription& consumer, const Delivery& delivery) {
    caller_.count_delivery(consumer.type_, consumer.no_ack_ ? &MessageCounts::deliver_no_ack
                                                            : &MessageCounts::deliver);
    return note(*consumer.queue_, consumer.holder_, delivery, consumer.no_ack_,
                consumer.shared_limit_);
  }
  /// Returns a delivery tag for a message that does not come from a queue.
  std::uint64_t take_tag() { return next_tag_++; }

  struct Got {
    const Delivery* delivery{nullptr};  ///< valid during the call; null = the queue is empty
    std::uint64_t tag{0};
    std::uint32_t remaining{0};
    metadata::QueueType type{};
    metadata::CompatLevel level{};
  };
  /// Takes one message. `done` is called only when this call succeeds.
  /// Errors: those of Caller::readable_queue; unsupported: a stream.
  Result<void> get(std::string_view queue_name, bool no_ack,
                   std::function<void(const Result<Got>&)> done);

  /// Settles the delivery. With `multiple`, also settles all earlier ones, and tag 0 means all
  /// deliveries. Returns false if the tag is unknown.
  bool settle(std::uint64_t tag, bool multiple, Settle how);
  /// Settles the deliveries with tags in [first, last] that are still unacknowledged.
  /// Requires: no transactions.
  /// Quorum queues add `headers` to the messages (QueueEndpoint::settle), and others ignore them.
  void settle_between(std::uint64_t first, std::uint64_t last, Settle how,
                      std::string_view headers = {});
  /// If settle() with `multiple` would take too long, returns the last tag that it covers. The
  /// caller may then use long_settlement().
  std::optional<std::uint64_t> end_of_long_settlement(std::uint64_t tag) const;
  LongSettlement& long_settlement() { return long_settlement_; }
  bool is_settling() const { return long_settlement_.is_running(); }
  /// Requeues all deliveries at once, except those that a transaction has settled.
  void requeue_all();
  /// Call when the client is gone. Cancels the consumers and returns all deliveries to their
  /// queues. The answer to the client must wait for SessionDebts::when_channel_paid().
  void release();
  /// Whether this channel has consumers, and its connection has so many that they take slices.
  bool has_many_consumers() const;
  /// Whether release() takes a consumer from an auto-delete queue. Visits all consumers.
  bool may_end_queues() const;

  /// While this is set, settlements are kept until settle_kept() or forget_kept().
  void set_transactional(bool is_transactional) { transactional_ = is_transactional; }
  bool is_transactional() const { return transactional_; }
  /// The number of deliveries that the kept settlements concern.
  std::size_t kept_count() const { return kept_count_; }
  /// An unavailable queue that a kept settlement concerns, or null.
  const QueueEndpoint* find_unavailable_kept() const;
  /// Applies the deferred settlements, and then calls `each` for the affected queues.
  void settle_kept(const std::function<void(QueueEndpoint&)>& each);
  /// Discards the kept settlements, so that their deliveries are unacknowledged again.
  void forget_kept();

  /// While `hold` is true, the consumers take no deliveries.
  void hold_back(bool hold);
  /// Call when the connection's output buffer has room again.
  void resume_consumers();
  /// Call when the consumer's credit has grown.
  void resume(Subscription& consumer);
  /// Looks for deliveries that have been unacknowledged for longer than their consumer timeout.
  /// Returns that timeout if the channel has to be closed, which is always so below level 4.3.
  /// `now` is BrokerEnv::running_ms.
  std::optional<Millis> timed_out(Millis now, TimeoutAnswer answer = TimeoutAnswer::close);
  /// Cancels the consumers of queues that the client may not read any more. With
  /// has_many_consumers(), that happens in the next turns.
  void recheck_permissions();
  /// Fills in the fields about consumers and deliveries.
  void describe(ChannelInfo& info) const;
  /// The queue of each consumer.
  std::vector<metadata::QueueUid> consumed_queues() const;

 private:
  friend class AbandonedConsumers;
  friend class LongSettlement;
  friend class PublisherRole;
  friend class Subscription;
  friend class TransactionCommit;

  static constexpr Bound<std::size_t> kFewConsumers{"few consumers", 256, 0};

  struct Unacked {
    std::uint64_t tag;
    HolderId holder;
    Position position;
    QueueEndpoint* queue;   // null = settled already
    Millis since;           // by BrokerEnv::running_ms
    bool counted;           // against the shared prefetch
    bool timed_out{false};  // the queue has it back, so a settlement does nothing
    std::uint32_t kept{0};  // the 1-based index of the Kept that settles it; 0 = none
  };
  /// One settlement that waits for the commit. It concerns the deliveries in [first, last] that are
  /// marked with its number.
  struct Kept {
    std::uint64_t first, last;
    Settle how;
  };

  /// A queue that basic.get has used.
  struct GotFrom {
    std::shared_ptr<QueueEndpoint> queue;
    ConsumerTimeout timeout{};
  };
  /// The deliveries of one consumer, or of basic.get from one queue, during timed_out().
  struct Overdue;
  using OverdueByHolder = std::map<std::pair<HolderId, QueueEndpoint*>, Overdue>;

  std::uint64_t note(QueueEndpoint& queue, HolderId holder, const Delivery& delivery, bool no_ack,
                     bool counted) {
    if (delivery.redelivered) caller_.count_delivery(queue.def().type, &MessageCounts::redeliver);
    if (caller_.vhost().tracing) [[unlikely]]
      trace_delivery(caller_.broker(), caller_.vhost(), caller_.traced(), queue.def(), delivery);
    if (!no_ack) {
      unacked_.push_back({next_tag_, holder, delivery.position, &queue,
                          caller_.broker().env().running_ms(), counted});
      shared_unacked_ += counted ? 1 : 0;
    }
    return next_tag_++;
  }
  std::uint64_t shared_room() const {
    if (shared_prefetch_ == 0) return ConsumerSink::kNoLimit;
    return shared_prefetch_ - std::min(shared_prefetch_, shared_unacked_);
  }
  void ask_queue(const std::shared_ptr<QueueEndpoint>& queue, bool no_ack,
                 std::function<void(const Result<Got>&)> done);
  void count_in_census(Subscription& consumer) const;
  bool has_unacked_room() { return unacked_room_.admits(unacked_.size() - settled_inside_); }
  Result<void> check_consumer(const metadata::QueueDef& def, ConsumerSpec& spec) const;
  Result<void> check_stream_consumer(const metadata::QueueDef& def, const ConsumerSpec& spec) const;
  /// Checks the consumers from `next_tag` on, and advances it. Returns true if some are left.
  bool recheck_some(std::string& next_tag, TurnBudget& budget);
  void end_by_server(Subscription& consumer);
  /// Unsubscribes. The consumer stays until the queue has let it go.
  void leave(Subscription& consumer, std::function<void()> then);

  // Defined in subscriptions_settle.cpp.
  Settle settlement_in(const metadata::QueueDef& def, Settle how) const;
  std::size_t unacked_from(std::uint64_t tag) const;
  void settle_range(std::size_t from, std::size_t to, Settle how, std::uint32_t kept = 0,
                    std::string_view headers = {});
  void settle_of(HolderId holder, std::size_t from, std::size_t end, Settle how);
  void clear_kept();
  void keep_settle(std::size_t from, std::size_t to, Settle how);
  void trim_unacked();
  /// Keeps a cancelled consumer while it has unacknowledged deliveries, and destroys the retired
  /// consumers that have none left.
  void retire(std::unique_ptr<Subscription> consumer);
  void remember_got_from(const std::shared_ptr<QueueEndpoint>& queue);

  // Defined in subscriptions_timeouts.cpp.
  /// Calls `each(holder, queue, consumer or null, limit)`.
  template <class F>
  void each_timeout(const F& each);
  OverdueByHolder find_overdue(Millis now);
  void take_back(HolderId holder, QueueEndpoint& queue, const Overdue& overdue,
                 TimeoutAnswer answer);
  void forget_timed_out(HolderId holder);
  void mark_timed_out(Unacked& delivery);
  void give_up() override;

  Caller& caller_;
  std::unique_ptr<bool> is_abandoned_;  // one flag for all consumers; null before the first
  std::map<std::string, std::unique_ptr<Subscription>, std::less<>> consumers_;
  std::vector<std::unique_ptr<Subscription>> retired_;  // ended; kept for deliveries not settled
  std::size_t retired_look_{64};                        // look through retired_ at this size
  std::deque<Unacked> unacked_;
  UnackedRoom unacked_room_;
  LongSettlement long_settlement_{*this};
  /// The calls that subscribe, cancel or get, and have not ended.
  struct OpenCalls {
    std::function<void()> waiting_get;  // asks again when the connection has memory
    std::uint32_t unanswered{0};        // by their queues
  };
  OpenCalls calls_;
  std::string resumed_first_;      // tag of the consumer that was resumed first the last time
  std::size_t settled_inside_{0};  // tombstones in unacked_
  std::size_t timed_out_{0};       // entries of unacked_ with that mark
  std::uint64_t next_tag_{1};
  std::uint32_t prefetch_;
  std::uint32_t shared_prefetch_{0}, shared_unacked_{0};
  const HolderId get_holder_;
  std::map<metadata::QueueUid, GotFrom> got_from_;
  std::size_t got_from_look_{64};  // look through got_from_ at this size
  const bool fails_at_every_level_;
  bool transactional_{false};
  /// The consumers get nothing while one of these is set.
  struct Pauses {
    bool by_protocol{false};
    std::uint32_t rechecks{0};  // of permissions, which are under way
  };
  Pauses pauses_;
  std::vector<Kept> kept_;
  std::size_t kept_count_{0};    // deliveries that they name
  std::uint64_t kept_below_{0};  // delivery tags: nothing below it is left to settle
};

}  // namespace warren::broker
