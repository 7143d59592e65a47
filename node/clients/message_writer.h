#pragma once
// Publishing for every protocol and the HTTP API: routes a message, checks it, copies it once into
// the block of a batch, and hands batches to queues. Usage: route(), begin(), append() until
// nothing is missing, finish(); flush() at the end of a read.

#include <boost/container/small_vector.hpp>
#include <cstdint>
#include <cstring>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "node/broker/routing/route_cache.h"
#include "node/clients/caller.h"
#include "node/clients/checked_properties.h"
#include "node/clients/publish_targets.h"
#include "node/clients/publisher_order.h"
#include "node/clients/publisher_role.h"

namespace warren::broker {

class BatchCost;

/// Is notified of batches whose messages are numbered or belong to a transaction. Before the
/// publisher is destroyed, it must abandon() the unsettled batches, unless the batches own it.
class BatchPublisher : public Publisher {
 public:
  /// Called when the batch is sent to its queues. on_settled() follows later.
  virtual void on_dispatched(const PublishBatchRef& batch) = 0;
};

/// The publisher's choice for a message that no queue takes.
enum class IfUnroutable : std::uint8_t {
  drop,
  give_back,  ///< also returns a delayed message that is unroutable now
  report,     ///< as give_back, but a delayed exchange keeps the message in any case
};

/// A message that waits for the commit of a transaction.
struct KeptPublish {
  BlockRef block;  ///< one record
  IfUnroutable unroutable;
  bool unreachable;  ///< one of its queues was unavailable when the message came
  bool is_in_doubt;  ///< it was routed by bindings that may have been outdated
  std::string reply_token;
  std::vector<metadata::QueueUid> queues;  ///< including the unavailable ones
  std::vector<std::string> extra_keys;     ///< of CC and BCC
};

using KeptPublishes = std::list<KeptPublish>;

/// Owner: the object that owns the Caller.
/// Invariants: 1. a batch is handed to queues only with complete records; 2. a record whose body is
/// still arriving takes no more memory than four times the bytes received, kBlockMax, and twice the
/// last large record of this writer.
class MessageWriter final {
 public:
  enum class Outcome : std::uint8_t { queued, replied, returned, dropped };

  MessageWriter(Caller& caller, BatchPublisher& publisher);
  /// With this constructor the batches own the publisher, so the writer may be destroyed as soon as
  /// it has flushed.
  MessageWriter(Caller& caller, std::shared_ptr<BatchPublisher> publisher);

  /// Numbers the following messages from 1, and notifies the publisher of their batches.
  /// Requires: flush() has been called since the last message.
  void number_messages() { next_seq_ += next_seq_ == 0 ? 1 : 0; }
  /// Says whether the client has asked for no answer to the following messages. Such messages wait
  /// for an unavailable queue instead of being refused. Call it before route().
  /// Requires: the Caller has a connection.
  void set_unconfirmed(bool is_unconfirmed) {
    if (is_unconfirmed != outage_.is_unconfirmed) [[unlikely]]
      switch_unconfirmed();
  }
  /// Decides about the messages with confirms that a fault has delayed.
  PublisherOrder& order();
  /// A protocol whose channels also consume calls PublisherRole::watch.
  PublisherRole& role() { return role_; }
  /// The protocol calls Caller::charge_rate itself, because its messages reach the writer late.
  void leave_rate_to_protocol() { charges_rate_ = false; }
  /// While `token` is not empty, it replaces the reply-to property of a direct reply-to request.
  /// `token` must outlive the writer.
  void use_reply_token(const std::string& token) { reply_token_ = &token; }

  /// Errors: those of may_publish(), for which Caller::may_retry may hold; invalid_argument: the
  /// exchange's name or the key is longer than 255 bytes; Caller::held_error.
  /// `topic` is the topic of an MQTT message, or routing::kMqttTopicOfKey.
  Result<void> route(std::string_view exchange, std::string_view key, IfUnroutable unroutable,
                     std::string_view topic = {}) {
    open_.writing = false;
    unroutable_ = unroutable;
    routed_at_ = caller_.broker().route_version(caller_.vhost());
    route_ = cached_.route;
    if (route_ != nullptr && cached_.version == routed_at_ && key == key_ &&
        exchange == exchange_ && topic == topic_) [[likely]]
      return check_holds();
    if (auto resolved = resolve(exchange, key, topic); !resolved) return resolved;
    return check_holds();
  }
  /// From now on, a held queue is no error of route() and begin(). The protocol asks held_by().
  void leave_holds_to_protocol() { checks_.enforces_holds = false; }
  /// A held queue of the message; 0 = none. A route that depends on the properties is known after
  /// begin(). Requires: has_route().
  metadata::QueueUid held_by() const {
    return caller_.broker().alarms().has_holds() ? find_held() : 0;
  }
  /// Returns true if the message should wait, because this node may lack recent bindings. If they
  /// stay in doubt, the result is false and a durable message is rejected.
  /// Requires: route() has succeeded.
  bool waits_for_bindings();
  /// Returns true if another node may know a queue for the message that this node does not. The
  /// protocol then calls Caller::catch_up and routes again. `is_confirmed` says whether the client
  /// is told of the message's outcome. Requires: route() has succeeded.
  bool needs_catch_up(Attempt& attempt, bool is_confirmed) {
    attempt.awaits_lease = is_confirmed && waits_for_bindings();
    return attempt.awaits_lease || (route_->targets.empty() && look_for_targets(attempt));
  }
  /// Errors: unavailable: an outage would keep the message from being confirmed. The cause is
  /// queue_unreachable unless the route is in doubt. Requires: needs_catch_up() has returned false.
  /// The faults of `props` are left to begin().
  Result<void> check_confirmable(std::string_view props);
  /// Repeats the last route() after a wait.
  Result<void> route_again() {
    return route(std::string(exchange_), std::string(key_), unroutable_, std::string(topic_));
  }
  /// Whether the queues of the route can take part in an atomic commit. Requires: has_route().
  bool has_only_replicated_targets() const;
  bool has_route() const { return route_ != nullptr; }

  /// `props` are encoded as in AMQP 0-9-1. Requires: has_route().
  /// Errors: corruption: malformed properties; invalid_argument: a size or a property is refused;
  /// those of may_publish() for CC and BCC; Caller::held_error.
  Result<void> begin(std::string_view props, std::uint64_t body_size,
                     const NativeSection* native = nullptr);
  /// True between begin() and finish() or keep().
  bool writing() const { return open_.writing; }
  std::uint64_t body_size() const { return open_.body_size; }
  /// The number of body bytes that have not arrived yet.
  std::uint64_t missing() const { return open_.body_left; }
  /// Requires: bytes.size() <= missing().
  void append(std::string_view bytes) {
    if (bytes.size() > static_cast<std::size_t>(open_.end - open_.at)) [[unlikely]]
      grow_record(bytes.size());
    if (bytes.data() != open_.at) [[likely]]
      std::memcpy(open_.at, bytes.data(), bytes.size());
    open_.at += bytes.size();
    open_.body_left -= bytes.size();
  }
  /// Returns the memory for the next `bytes` of the body. Bytes that are written there must still
  /// be passed to append(), which then does not copy them.
  /// Requires: bytes <= missing().
  std::span<char> room(std::size_t bytes) {
    if (bytes > static_cast<std::size_t>(open_.end - open_.at)) grow_record(bytes);
    return {open_.at, bytes};
  }
  /// Adds the message to the batch. Requires: nothing is missing().
  Outcome finish();
  /// The message that finish() has just added. It is valid until the next call that changes the
  /// writer.
  MessageView finished() const { return MessageView(batch_->block->data() + open_.offset); }

  /// Call instead of finish() in a transaction. Removes the message from the batch and returns it.
  KeptPublish keep();
  /// Takes messages from the front of `messages`, up to the budget of one turn, and publishes and
  /// flushes them. `returned` is called for each message that is returned to the client. If
  /// the queues have the messages already, `are_stored` leaves out nothing but the publishing.
  void publish_kept(KeptPublishes& messages, const std::function<void(MessageView)>& returned,
                    bool are_stored);
  /// Lists the available queues of a kept message. Returns false if it has others, or if its route
  /// is in doubt.
  bool find_targets(const KeptPublish& kept, std::vector<metadata::QueueUid>& targets);

  /// Hands the complete messages to their queues.
  void flush() {
    if (batch_) flush_batch();
  }
  /// Detaches the publisher from the current batch, so that it is not notified of that batch.
  void abandon() {
    if (batch_) batch_->abandon();
  }
  /// Memory of what is gathered and not handed to queues yet.
  std::size_t batch_bytes() const { return batch_ ? batch_->block->capacity() : 0; }

 private:
  // Large enough to make full log entries and amortise everything per batch; small enough that a
  // batch stays in the second-level cache between the reader and the consumers.
  static constexpr std::size_t kBlockMax = 128 << 10;
  // A record of this size has a block of exactly its size, so it is never moved.
  static constexpr std::size_t kOwnBlockFrom = 32 << 10;
  static constexpr std::size_t kBlockMin = 1024;

  using Target = PublishTargets::Target;
  struct Route {
    boost::container::small_vector<Target*, 4> targets;
    std::string reply_token;     // direct reply-to instead of queues
    bool unreachable{false};     // a queue's node is down; it is skipped and confirms are nacks
    bool held{false};            // by a delayed exchange, until it is due
    bool is_partly_held{false};  // the same for at least one of its targets
    mutable bool unsure{false};  // unroutable, but this node has no majority to be sure
    std::vector<metadata::QueueUid> skipped;  // the unavailable queues
    std::shared_ptr<ExchangeCounts> counts;
    mutable Millis empty_at{0};        // time of the last catch-up that found no queue
    mutable std::uint64_t free_at{0};  // the PublishHolds::version at which no target was held
  };
  /// The cache's entry for exchange_ and key_.
  struct CachedRoute {
    const Route* route{nullptr};
    std::uint64_t version{0};
  };
  /// Messages without confirms are routed to unavailable queues, and others are not.
  struct OutageMode {
    bool is_unconfirmed{false};
    bool has_routes{false};  // a cached route may lead to an unavailable queue
    std::optional<Millis> awaits_bindings_since;
    std::shared_ptr<PublisherOrder> order;  // null until it is needed
  };
  struct RouteChecks {
    bool enforces_holds{true};
    bool doubts_bindings{false};  // as waits_for_bindings() last found
  };
  /// The record that is being written. Until it is finished, its native section counts as body.
  struct OpenRecord {
    std::uint64_t body_size{0}, body_left{0};
    char* at{nullptr};
    char* end{nullptr};  // the end of the space allocated for the record so far
    std::uint32_t offset{0};
    bool writing{false};
    NativeFormat native_format{};
    std::size_t native_room{0};  // 0 = no section
    std::string native;
  };

  Result<void> check_holds() {
    if (const metadata::QueueUid held = held_by(); held != 0 && checks_.enforces_holds) [[unlikely]]
      return caller_.held_error(held);
    return {};
  }

  // Defined in message_routes.cpp.
  metadata::QueueUid find_held() const;
  Result<void> resolve(std::string_view exchange, std::string_view key, std::string_view topic);
  Route make_route(std::string_view exchange, std::string_view key,
                   std::span<const std::string_view> extra, std::string_view headers,
                   RoutedProperties props);
  Result<void> route_by_properties(std::string_view props);
  Route route_of(const KeptPublish& kept, bool is_stored = false);
  bool look_for_targets(const Attempt& attempt);
  void leave_out_deleted();
  bool needs_current_bindings(const Route& route) const;
  bool is_route_in_doubt() const;
  void make_room_for_routes();
  void switch_unconfirmed();

  Result<void> begin_changed(std::string_view props, const NativeSection* native);
  Result<void> open_record(std::string_view props);
  void grow_record(std::size_t more);
  void close_record();
  void add_native();
  Outcome hand_over(const Route& route);
  Outcome hand_to_nobody(const Route& route);
  void new_batch(std::size_t need);
  PublishBatchRef open_batch(BlockRef block);
  void flush_batch();
  std::uint64_t hand_to_queues(PublishBatch& batch, BatchCost& cost);

  Caller& caller_;
  bool charges_rate_{true};
  OutageMode outage_;
  PublisherRole role_{caller_};
  BatchPublisher& publisher_;
  std::shared_ptr<BatchPublisher> shared_publisher_;
  const std::string* reply_token_{nullptr};
  std::uint64_t next_seq_{0};  // 0 = messages are not numbered
  PublishTargets targets_;
  routing::RouteCache<Route> routes_;
  CachedRoute cached_;
  std::vector<Target*> dirty_;
  PublishBatchRef batch_;
  std::size_t next_capacity_{kBlockMin};
  std::size_t last_large_{0};  // size of the last complete record above kBlockMax
  std::string exchange_, key_, topic_;
  IfUnroutable unroutable_{IfUnroutable::drop};
  RouteChecks checks_;
  Route own_route_;  // of a message whose route may not be cached
  const Route* route_{nullptr};
  std::uint64_t routed_at_{0};  // Broker::route_version when the message began
  CheckedProperties checked_;
  OpenRecord open_;
};

}  // namespace warren::broker
