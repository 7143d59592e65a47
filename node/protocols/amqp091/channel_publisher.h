#pragma once
// What a client publishes on a channel: frames become records, records become batches for queues.

#include <boost/container/small_vector.hpp>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "node/protocols/amqp091/channel_calls.h"
#include "node/protocols/amqp091/channel_confirms.h"
#include "node/protocols/amqp091/channel_deliveries.h"
#include "node/protocols/amqp091/channel_transaction.h"
#include "node/broker/routing/route_cache.h"
#include "node/message/properties.h"

namespace warren::broker {

/// Owner: its channel.
/// Invariants: 1. a batch is handed to queues only with complete records; 2. no batch that may
/// outlive the channel still names it as its publisher; 3. a record whose body is still arriving
/// takes no more memory than four times what came, and kBlockMax.
class ChannelPublisher final : public Publisher {
 public:
  ChannelPublisher(ChannelCalls& channel, ChannelDeliveries& deliveries);

  void on_publish(std::string_view arguments);
  void on_content_header(std::uint64_t body_size, std::string_view props);
  void on_content_body(std::string_view bytes);

  /// What is complete is on its way before a method that comes behind it.
  void flush_before_method() {
    if (batch_ && !in_record_) flush_batch();
  }
  void flush() {
    if (batch_) flush_batch();
  }
  /// The client is gone: nobody is to be told.
  void abandon();

  ChannelConfirms& confirms() { return confirms_; }
  const ChannelConfirms& confirms() const { return confirms_; }
  ChannelTransaction& transaction() { return transaction_; }
  const ChannelTransaction& transaction() const { return transaction_; }
  /// Memory of what is gathered and not handed to queues yet.
  std::size_t batch_bytes() const { return batch_ ? batch_->block->capacity() : 0; }

  // ---- Publisher
  void on_settled(PublishBatch& batch) override {
    batch.in_tx ? transaction_.settled(batch) : confirms_.settled(batch);
  }

 private:
  /// A queue this channel publishes to, with what goes there at the end of the turn.
  struct Target {
    std::shared_ptr<QueueEndpoint> queue;
    std::vector<RecordRef> records;
    bool listed{false};
  };
  struct Route {
    boost::container::small_vector<Target*, 4> targets;
    std::string reply_token;  // direct reply-to instead of queues
    bool unreachable{false};  // some queue's node is down: it is left out, and confirms are nacks
    bool held{false};         // by a delayed exchange, until it is due
    mutable bool unsure{false};  // it leads nowhere, as far as a node without a majority knows
    std::shared_ptr<ExchangeCounts> counts;
    mutable Millis empty_at{
        0};  // when it was last known to lead nowhere, on this node brought up to date
  };

  /// The last message's properties: most publishers send the same ones again.
  struct Checked {
    std::string props;
    amqp::PropertiesScan scan;  ///< of `props`
    std::uint64_t expiration{kNoExpiration};
    bool all_copies{false};  ///< it is confirmed when every copy has it
  };

  const Route* resolve(std::string_view exchange, std::string_view key);
  Route make_route(std::string_view exchange, std::string_view key,
                   std::span<const std::string_view> extra, std::string_view headers,
                   std::string_view props);
  Target* target(metadata::QueueUid uid);
  void look_for_targets();
  bool check_properties(std::string_view props);
  void begin_record(std::string_view props);
  void grow_record(std::size_t more);
  std::string stamped(std::string_view props) const;
  void finish_record();
  void hand_over(const Route& route, std::uint32_t offset);
  void leave_out_deleted();
  bool deliver_reply_to(const std::string& token, MessageView message);
  void return_unroutable(MessageView message);
  void new_batch(std::size_t need);
  PublishBatchRef open_batch(std::size_t bytes);
  void flush_batch();
  void make_room_for_routes();
  void trace_publish(MessageView message, const Route& route);

  // channel_tx.cpp
  void keep_record();
  void publish_kept(const std::vector<KeptPublish>& messages);
  Route route_of(const KeptPublish& kept);

  ChannelCalls& channel_;
  ChannelDeliveries& deliveries_;
  ChannelConfirms confirms_;
  ChannelTransaction transaction_;
  std::map<metadata::QueueUid, std::unique_ptr<Target>> targets_;
  routing::RouteCache<Route> routes_;
  std::vector<Target*> dirty_;
  PublishBatchRef batch_;
  std::size_t next_capacity_{1024};
  std::string exchange_, key_;
  bool mandatory_{false};
  Route own_route_;  // of a message whose route may not be cached
  const Route* route_{nullptr};
  std::uint64_t routed_at_{0};  // Broker::route_version when the message began
  Checked checked_;
  std::uint64_t body_size_{0}, body_left_{0};
  char* body_at_{nullptr};
  char* body_end_{nullptr};  // of the room that the record has so far
  std::uint32_t record_at_{0};
  bool in_record_{false};
  std::vector<std::string> extra_keys_;  // of a message that a transaction keeps
};

}  // namespace warren::broker
