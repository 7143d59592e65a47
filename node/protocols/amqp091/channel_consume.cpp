// Translates basic.qos, consume, cancel and get into calls of Subscriptions, and deliveries into
// frames.

#include "node/broker/delivery_headers.h"
#include "node/message/conversion.h"
#include "node/protocols/amqp091/channel_deliveries.h"

namespace warren::broker {

using amqp::MethodId;
using amqp::ReplyCode;

namespace {

/// Returns the properties of a delivery that cannot be sent as they are stored.
std::string delivered_properties(const Delivery& delivery, const Subscription& consumer) {
  std::string converted;
  std::string_view props = delivery.message.props();
  if (delivery.message.has_native()) props = converted = basic_properties(delivery.message);
  if (consumer.of_stream()) return with_stream_offset(props, delivery.position - 1);
  if (delivery.delivery_count > 0)
    return with_return_counts(props, {delivery.delivery_count, delivery.failed_count},
                              consumer.queue().def().level);
  return converted;
}

/// Encodes a basic.get again, so that only one that fails needs a copy of its arguments.
std::string get_arguments(std::string_view queue, bool no_ack) {
  std::string arguments;
  ByteWriter out(arguments);
  out.u16(0);  // reserved
  out.u8(static_cast<std::uint8_t>(queue.size()));
  out.bytes(queue);
  out.u8(no_ack ? 1 : 0);
  return arguments;
}

}  // namespace

// ---- deliveries -------------------------------------------------------------------------------

void ChannelConsumer::on_delivery(const Delivery& delivery) {
  channel_.write_delivery(*this, delivery);
}

void ChannelConsumer::on_cancelled() { channel_.consumer_cancelled(tag()); }

void ChannelDeliveries::release() {
  if (!reply_token_.empty()) channel_.broker().replies().remove(reply_token_);
  subscriptions_.release();
}

void ChannelDeliveries::describe(ChannelInfo& info) const {
  subscriptions_.describe(info);
  if (!reply_token_.empty()) ++info.consumers;
}

void ChannelDeliveries::write_delivery(ChannelConsumer& consumer, const Delivery& delivery) {
  const std::string& tag = consumer.tag();
  const std::string_view exchange = delivery.message.exchange();
  const std::string_view key = delivery.message.routing_key();
  const std::uint64_t delivery_tag = subscriptions_.hold(consumer, delivery);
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

  if (consumer.of_stream() || delivery.delivery_count > 0 || delivery.message.has_native()) {
    content_.write(delivery.message, delivered_properties(delivery, consumer), *delivery.block);
  } else {
    content_.write(delivery.message, delivery.message.props(), *delivery.block);
  }
  channel_.session().touch();
}

void ChannelDeliveries::consumer_cancelled(const std::string& tag) {
  if (!channel_.session().connection().client_can("consumer_cancel_notify")) return;
  amqp::BasicCancel method;
  method.consumer_tag = tag;
  method.no_wait = true;
  channel_.reply(method);
}

// ---- qos, consume, cancel -----------------------------------------------------------------------

void ChannelDeliveries::on_qos(std::string_view arguments) {
  amqp::BasicQos method;
  if (!channel_.read(arguments, method)) return;
  if (method.prefetch_size != 0)
    return channel_.error(ReplyCode::not_implemented,
                          "prefetch_size!=0 (" + std::to_string(method.prefetch_size) + ")",
                          method.kId);
  if (method.global && channel_.broker().options().access.restrictions.permit("global_qos"))
    subscriptions_.set_shared_prefetch(method.prefetch_count);
  else
    subscriptions_.set_prefetch(method.prefetch_count);
  channel_.reply(amqp::BasicQosOk{});
}

void ChannelDeliveries::on_consume(std::string_view arguments) {
  amqp::BasicConsume method;
  if (!channel_.read(arguments, method)) return;
  auto table = FieldTable::decode(method.arguments.pairs);
  if (!table) return channel_.error(ReplyCode::syntax_error, "malformed arguments", method.kId);
  std::string tag(method.consumer_tag);
  if (method.queue == kReplyTo)
    return consume_replies(std::move(tag), method.no_ack, method.no_wait);
  std::string name(method.queue);
  if (!names_.resolve_name(name, method.kId)) return;
  if (!tag.empty() && tag == reply_tag_)
    return channel_.error(ReplyCode::not_allowed, "attempt to reuse consumer tag '" + tag + "'",
                          method.kId);
  if (tag.empty()) tag = channel_.broker().random_name("amq.ctag-");
  ConsumerSpec spec;
  spec.tag = tag;
  spec.no_ack = method.no_ack;
  spec.exclusive = method.exclusive;
  spec.outlasts_outage = true;
  spec.arguments = std::move(*table);
  const auto done = [this, tag, no_wait = method.no_wait, call = channel_.keep_call(),
                     resume = channel_.suspend()](const Result<void>& result) {
    if (!result && channel_.waits_after(result.error(), call)) return resume();
    amqp::BasicConsumeOk ok;
    ok.consumer_tag = tag;
    if (!result &&
        (result.error().code == Errc::conflict || result.error().code == Errc::exhausted))
      channel_.error(ReplyCode::not_allowed, result.error().text, amqp::BasicConsume::kId);
    else if (!result)
      channel_.error(result.error(), amqp::BasicConsume::kId);
    else if (!no_wait &&
             subscriptions_.has(tag))  // otherwise the client already knows of the cancel
      channel_.reply(ok);
    resume();
  };
  const auto asked = subscriptions_.subscribe(name, std::move(spec),
                                              std::make_unique<ChannelConsumer>(*this), done);
  if (!asked) done(asked);
}

void ChannelDeliveries::on_cancel(std::string_view arguments) {
  amqp::BasicCancel method;
  if (!channel_.read(arguments, method)) return;
  const std::string tag(method.consumer_tag);
  const auto ok = [this, tag] {
    amqp::BasicCancelOk answer;
    answer.consumer_tag = tag;
    channel_.reply(answer);
  };
  if (subscriptions_.has(tag)) {
    if (method.no_wait) return subscriptions_.cancel(tag, {});
    return subscriptions_.cancel(tag, [ok, resume = channel_.suspend()] {
      ok();
      resume();
    });
  }
  if (!reply_tag_.empty() && tag == reply_tag_) {
    channel_.broker().replies().remove(reply_token_);
    reply_token_.clear();
    reply_tag_.clear();
  }
  if (!method.no_wait) ok();
}

void ChannelDeliveries::on_get(std::string_view arguments) {
  amqp::BasicGet method;
  if (!channel_.read(arguments, method)) return;
  get_queue_.assign(method.queue);
  if (!names_.resolve_name(get_queue_, method.kId)) return;
  const auto done = [this, no_ack = method.no_ack, attempt = channel_.attempt(),
                     resume = channel_.suspend()](const Result<Subscriptions::Got>& got) {
    if (!got)
      channel_.fail_or_wait(got.error(),
                            {amqp::BasicGet::kId, get_arguments(get_queue_, no_ack), attempt});
    else if (got->delivery == nullptr)
      channel_.reply(amqp::BasicGetEmpty{});
    else
      write_got(*got);
    resume();
  };
  if (const auto asked = subscriptions_.get(get_queue_, method.no_ack, done); !asked)
    done(asked.error());
}

void ChannelDeliveries::write_got(const Subscriptions::Got& got) {
  const Delivery& d = *got.delivery;
  amqp::BasicGetOk ok;
  ok.delivery_tag = got.tag;
  ok.redelivered = d.redelivered;
  ok.exchange = d.message.exchange();
  ok.routing_key = d.message.routing_key();
  ok.message_count = got.remaining;
  channel_.reply(ok);
  // For a quorum queue of level 3.10, basic.get includes the delivery count even when it is 0. A
  // consumer gets no count in that case.
  const bool counted = d.delivery_count > 0 || (got.type == metadata::QueueType::quorum &&
                                                got.level == metadata::CompatLevel::v3_10);
  std::string props = basic_properties(d.message);
  if (counted) props = with_return_counts(props, {d.delivery_count, d.failed_count}, got.level);
  content_.write(d.message, props, *d.block);
}

}  // namespace warren::broker
