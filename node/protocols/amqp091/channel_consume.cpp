// Consuming: consumers and their deliveries, basic.get, acknowledgements, prefetch.

#include <algorithm>
#include <limits>
#include <set>

#include "node/protocols/amqp091/channel_deliveries.h"
#include "node/broker/delivery_headers.h"
#include "node/broker/policies/consumer_arguments.h"
#include "node/queues/stream/stream_start.h"

namespace warren::broker {

using amqp::MethodId;
using amqp::ReplyCode;

// ---- deliveries -------------------------------------------------------------------------------

ChannelConsumer::ChannelConsumer(ChannelDeliveries& channel, std::shared_ptr<QueueEndpoint> queue,
                                 std::string tag, HolderId holder, bool no_ack)
    : channel_(channel),
      queue_(std::move(queue)),
      tag_(std::move(tag)),
      holder_(holder),
      no_ack_(no_ack),
      type_(queue_->def().type) {}

std::uint64_t ChannelConsumer::room() const {
  return shares_limits() ? channel_.shared_room() : kNoLimit;
}

bool ChannelConsumer::can_take() const {
  if (channel_.session().output_open() && room() != 0) return true;
  starved = true;
  channel_.session().starve();
  return false;
}

void ChannelConsumer::deliver(const Delivery& delivery) { channel_.write_delivery(*this, delivery); }

void ChannelConsumer::cancelled() { channel_.consumer_cancelled(*this); }

ChannelDeliveries::ChannelDeliveries(ChannelCalls& channel, ChannelTopology& names)
    : channel_(channel),
      names_(names),
      prefetch_(channel.broker().options().default_prefetch),
      get_holder_(channel.broker().next_holder()) {}

void ChannelDeliveries::release() {
  if (!reply_token_.empty()) channel_.broker().replies().remove(reply_token_);
  for (auto& [tag, consumer] : consumers_) consumer->queue()->release(consumer->holder());
  for (auto& consumer : retired_) consumer->queue()->release(consumer->holder());
  for (auto& [uid, queue] : got_from_) queue->release(get_holder_);
  unacked_.clear();
}

ChannelDeliveries::Info ChannelDeliveries::info() const {
  Info info{};
  info.consumers = consumers_.size() + (reply_token_.empty() ? 0 : 1);
  info.unacked = unacked_.size() - settled_inside_ - kept_count_;
  info.acks_uncommitted = kept_count_;
  info.prefetch = prefetch_;
  info.global_prefetch = shared_prefetch_;
  info.unacked_since = unacked_.empty() ? 0 : unacked_.front().since;
  return info;
}

void ChannelDeliveries::write_delivery(ChannelConsumer& consumer, const Delivery& delivery) {
  const std::string& tag = consumer.tag();
  const std::string_view exchange = delivery.message.exchange();
  const std::string_view key = delivery.message.routing_key();
  const std::uint64_t delivery_tag = next_tag_++;
  auto& out = channel_.session().connection().output();

  const std::size_t payload = 4 + 1 + tag.size() + 8 + 1 + 1 + exchange.size() + 1 + key.size();
  char* at = out.reserve(amqp::kFrameOverhead + payload);
  *at = static_cast<char>(amqp::kFrameMethod);
  store_be(at + 1, channel_.number());
  store_be(at + 3, static_cast<std::uint32_t>(payload));
  store_be(at + 7, amqp::BasicDeliver::kId);
  at += 11;
  const auto put_short = [&at](std::string_view text) {
    *at++ = static_cast<char>(text.size());
    std::memcpy(at, text.data(), text.size());
    at += text.size();
  };
  put_short(tag);
  store_be(at, delivery_tag);
  at[8] = delivery.redelivered ? 1 : 0;
  at += 9;
  put_short(exchange);
  put_short(key);
  *at = static_cast<char>(amqp::kFrameEnd);

  const std::uint32_t frame_max = channel_.session().connection().frame_max();
  if (consumer.of_stream()) {
    const std::string props = with_stream_offset(delivery.message.props(), delivery.position - 1);
    out.content(channel_.number(), props, delivery.message.body(), frame_max, *delivery.block);
  } else if (delivery.delivery_count > 0) [[unlikely]] {
    const std::string props = with_delivery_count(delivery.message.props(), delivery.delivery_count);
    out.content(channel_.number(), props, delivery.message.body(), frame_max, *delivery.block);
  } else {
    out.content(channel_.number(), delivery.message.props(), delivery.message.body(), frame_max,
                *delivery.block);
  }
  channel_.session().touch();
  channel_.count(consumer.no_ack() ? &MessageCounts::deliver_no_ack : &MessageCounts::deliver);
  if (delivery.redelivered) channel_.count(&MessageCounts::redeliver);
  if (channel_.vhost().tracing) [[unlikely]]
    trace_delivery(channel_.broker(), channel_.vhost(), channel_.traced(), consumer.queue()->def(), delivery);
  if (consumer.no_ack()) return;
  unacked_.push_back({delivery_tag, consumer.holder(), delivery.position, consumer.queue().get(),
                      channel_.broker().steady_ms(), consumer.shared_limit});
  if (consumer.shared_limit) ++shared_unacked_;
}

void ChannelDeliveries::consumer_cancelled(ChannelConsumer& consumer) {
  const std::string tag = consumer.tag();
  auto found = consumers_.find(tag);
  if (found == consumers_.end()) return;
  auto gone = std::move(found->second);
  consumers_.erase(found);
  retire(std::move(gone));
  if (!channel_.session().connection().client_can("consumer_cancel_notify")) return;
  amqp::BasicCancel method;
  method.consumer_tag = tag;
  method.no_wait = true;
  channel_.reply(method);
}

/// Who was asked first the last time is asked last: of a shared prefetch the first one takes what is free.
void ChannelDeliveries::resume_consumers() {
  const auto resume = [this](ChannelConsumer& consumer) {
    if (!consumer.starved) return false;
    if (!channel_.session().output_open()) {
      channel_.session().starve();  // the drained output asks again
      return false;
    }
    if (consumer.room() == 0 && !consumer.no_ack()) return false;  // those may have some on their way
    consumer.starved = false;
    consumer.queue()->resume(consumer.holder());
    return true;
  };
  bool first = shared_prefetch_ != 0;
  auto next = consumers_.upper_bound(resumed_first_);
  for (std::size_t left = consumers_.size(); left > 0; --left, ++next) {
    if (next == consumers_.end()) next = consumers_.begin();
    if (resume(*next->second) && std::exchange(first, false)) resumed_first_ = next->first;
  }
  // A cancelled one still gets what is on its way, and is only then let go.
  for (auto& consumer : retired_)
    if (consumer->leaving) resume(*consumer);
}

// ---- qos, consume, cancel -----------------------------------------------------------------------

void ChannelDeliveries::on_qos(std::string_view arguments) {
  amqp::BasicQos method;
  if (!channel_.read(arguments, method)) return;
  if (method.prefetch_size != 0)
    return channel_.error(ReplyCode::not_implemented,
                          "prefetch_size!=0 (" + std::to_string(method.prefetch_size) + ")",
                          method.kId);
  if (method.global && channel_.broker().options().access.restrictions.permit("global_qos")) {
    if (shared_prefetch_ == 0 && method.prefetch_count != 0) {
      // What is out already counts from now on.
      shared_unacked_ = 0;
      for (Unacked& u : unacked_)
        if (u.queue != nullptr && u.holder != get_holder_ && u.queue->def().type == metadata::QueueType::classic)
          u.counted = true, ++shared_unacked_;
      for (auto& [tag, consumer] : consumers_)
        consumer->shared_limit = !consumer->no_ack() && consumer->shares_limits();
    }
    shared_prefetch_ = method.prefetch_count;
    resume_consumers();
  } else {
    prefetch_ = method.prefetch_count;
    const bool had_limit = std::exchange(shared_prefetch_, 0) != 0;  // each consumer has its own from now on
    if (had_limit) resume_consumers();
  }
  channel_.reply(amqp::BasicQosOk{});
}

void ChannelDeliveries::on_consume(std::string_view arguments) {
  amqp::BasicConsume method;
  if (!channel_.read(arguments, method)) return;
  auto table = FieldTable::decode(method.arguments.pairs);
  if (!table) return channel_.error(ReplyCode::syntax_error, "malformed arguments", method.kId);
  std::string tag(method.consumer_tag);
  if (method.queue == kReplyTo) return consume_replies(std::move(tag), method.no_ack, method.no_wait);
  std::string name(method.queue);
  if (!names_.resolve_name(name, method.kId)) return;
  if (!channel_.may_read(name, method.kId)) return;
  if (!tag.empty() && (consumers_.contains(tag) || tag == reply_tag_))
    return channel_.error(ReplyCode::not_allowed, "attempt to reuse consumer tag '" + tag + "'",
                          method.kId);
  auto queue = names_.named_queue(name, method.kId);
  if (!queue) return;
  if (auto fits = validate_consumer_arguments(queue->def(), *table); !fits)
    return channel_.error(fits.error(), method.kId);
  if (is_stream(queue->def()) && !may_read_stream(queue->def(), method.no_ack, *table)) return;
  if (queue->def().type != metadata::QueueType::classic && shared_prefetch_ != 0)
    return channel_.error(ReplyCode::not_implemented,
                          channel_.where("queue", name) + " does not support global qos",
                          method.kId);
  if (channel_.broker().options().consumers_max_per_channel != 0 &&
      consumers_.size() >= channel_.broker().options().consumers_max_per_channel)
    return channel_.error(
        ReplyCode::not_allowed,
        "reached maximum (" +
            std::to_string(channel_.broker().options().consumers_max_per_channel) +
            ") of consumers per channel",
        method.kId);
  if (tag.empty()) tag = channel_.broker().random_name("amq.ctag-");

  ConsumerSpec spec;
  spec.holder = channel_.broker().next_holder();
  spec.tag = tag;
  spec.no_ack = method.no_ack;
  spec.exclusive = method.exclusive;
  spec.prefetch = method.no_ack ? 0 : prefetch_;
  spec.channel_name = channel_.name();
  spec.user = channel_.session().user();
  spec.connection = channel_.session().id();
  if (const FieldValue* priority = table->find("x-priority")) {
    const auto value = priority->as_int();
    if (!value)
      return channel_.error(
          ReplyCode::precondition_failed,
          "invalid arg 'x-priority' for " + channel_.where("queue", name) +
              ": \"expected integer, got " + priority->type_name() + "\"",
          method.kId);
    spec.priority = static_cast<std::int32_t>(std::clamp<std::int64_t>(*value, INT32_MIN, INT32_MAX));
  }
  spec.arguments = std::move(*table);
  auto consumer = std::make_unique<ChannelConsumer>(*this, queue, tag, spec.holder, method.no_ack);
  consumer->shared_limit = shared_prefetch_ != 0 && !method.no_ack;
  ConsumerSink& sink = *consumer;
  consumers_.emplace(tag, std::move(consumer));  // already here: it is to be released with the channel
  QueueEndpoint& endpoint = *queue;
  endpoint.subscribe(
      std::move(spec), sink,
      [this, alive = channel_.alive(), tag, queue = std::move(queue), no_ack = method.no_ack,
       no_wait = method.no_wait, resume = channel_.suspend()](QueueError refused) {
        if (alive.expired()) return;
        on_subscribed(tag, queue->def(), no_ack, no_wait, refused);
        resume();
      });
}

void ChannelDeliveries::on_subscribed(const std::string& tag, const metadata::QueueDef& def,
                                      bool no_ack, bool no_wait, QueueError refused) {
  if (refused != QueueError::none) {
    consumers_.erase(tag);
    return names_.queue_error(refused, def, amqp::BasicConsume::kId);
  }
  if (!consumers_.contains(tag)) return;  // cancelled meanwhile, and the client knows
  channel_.broker().events().consumer(channel_.session(), channel_.number(), tag, def, !no_ack,
                                      true);
  if (no_wait) return;
  amqp::BasicConsumeOk ok;
  ok.consumer_tag = tag;
  channel_.reply(ok);
}

void ChannelDeliveries::on_cancel(std::string_view arguments) {
  amqp::BasicCancel method;
  if (!channel_.read(arguments, method)) return;
  const std::string tag(method.consumer_tag);
  if (auto found = consumers_.find(tag); found != consumers_.end()) {
    auto ended = std::move(found->second);
    consumers_.erase(found);
    ChannelConsumer& gone = *ended;
    retire(std::move(ended));
    channel_.broker().events().consumer(channel_.session(), channel_.number(), tag,
                                        gone.queue()->def(), !gone.no_ack(), false);
    if (method.no_wait) return leave(gone, [] {});
    const metadata::QueueUid uid = gone.queue()->def().uid;
    return leave(gone, [this, tag, uid, resume = channel_.suspend()] {
      // A queue that ends with its last consumer is gone before its client hears of it.
      channel_.broker().queue_deleter().when_gone(uid, [this, alive = channel_.alive(), tag, resume] {
        if (alive.expired()) return;
        amqp::BasicCancelOk ok;
        ok.consumer_tag = tag;
        channel_.reply(ok);
        resume();
      });
    });
  } else if (!reply_tag_.empty() && tag == reply_tag_) {
    channel_.broker().replies().remove(reply_token_);
    reply_token_.clear();
    reply_tag_.clear();
  }
  if (method.no_wait) return;
  amqp::BasicCancelOk ok;
  ok.consumer_tag = tag;
  channel_.reply(ok);
}

void ChannelDeliveries::leave(ChannelConsumer& consumer, std::function<void()> then) {
  consumer.leaving = true;
  consumer.queue()->unsubscribe(consumer.holder(),
                                [alive = channel_.alive(), &consumer, then = std::move(then)] {
                                  if (alive.expired()) return;
                                  consumer.leaving = false;
                                  then();
                                });
}

void ChannelDeliveries::on_get(std::string_view arguments) {
  amqp::BasicGet method;
  if (!channel_.read(arguments, method)) return;
  std::string name(method.queue);
  if (!names_.resolve_name(name, method.kId)) return;
  if (!channel_.may_read(name, method.kId)) return;
  auto queue = names_.named_queue(name, method.kId);
  if (!queue) return;
  if (queue->def().type == metadata::QueueType::stream)
    return channel_.error(ReplyCode::not_implemented,
                          "basic.get on a stream: " + channel_.where("queue", name), method.kId);
  remember_got_from(queue);  // also without acks: a get that waits must end with the channel
  const bool no_ack = method.no_ack;
  auto resume = channel_.suspend();
  queue->get(get_holder_, no_ack,
             [this, alive = channel_.alive(), no_ack, queue, resume](const GetResult& got) {
               if (alive.expired()) return;
               if (got.error == QueueError::unsupported) {
                 channel_.error(ReplyCode::resource_locked,
                                "cannot obtain access to locked " +
                                    channel_.where("queue", queue->def().name) +
                                    ". basic.get operations are not supported by quorum queues with "
                                    "single active consumer",
                                amqp::BasicGet::kId);
               } else if (got.error != QueueError::none) {
                 names_.queue_error(got.error, queue->def(), amqp::BasicGet::kId);
               } else if (!got.delivery) {
                 channel_.count(&MessageCounts::get_empty);
                 channel_.reply(amqp::BasicGetEmpty{});
               } else {
                 const Delivery& d = *got.delivery;
                 amqp::BasicGetOk ok;
                 ok.delivery_tag = next_tag_++;
                 ok.redelivered = d.redelivered;
                 ok.exchange = d.message.exchange();
                 ok.routing_key = d.message.routing_key();
                 ok.message_count = got.remaining;
                 channel_.reply(ok);
                 // Of a quorum queue, basic.get gives the count also when it is 0; a consumer gets none then.
                 const bool counted = d.delivery_count > 0 || queue->def().type == metadata::QueueType::quorum;
                 const std::string props = counted ? with_delivery_count(d.message.props(), d.delivery_count)
                                                   : std::string(d.message.props());
                 channel_.session().connection().output().content(
                     channel_.number(), props, d.message.body(),
                     channel_.session().connection().frame_max(), *d.block);
                 channel_.count(no_ack ? &MessageCounts::get_no_ack : &MessageCounts::get);
                 if (d.redelivered) channel_.count(&MessageCounts::redeliver);
                 if (channel_.vhost().tracing) [[unlikely]]
                   trace_delivery(channel_.broker(), channel_.vhost(), channel_.traced(), queue->def(), d);
                 if (!no_ack)
                   unacked_.push_back({ok.delivery_tag, get_holder_, d.position, queue.get(),
                                       channel_.broker().steady_ms(), false});
               }
               resume();
             });
}

}  // namespace warren::broker
