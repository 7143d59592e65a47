// Settling: acknowledgements of deliveries, at once or with a transaction.

#include "node/protocols/amqp091/channel_deliveries.h"

namespace warren::broker {

using amqp::MethodId;
using amqp::ReplyCode;

void ChannelDeliveries::on_ack(std::string_view arguments) {
  amqp::BasicAck method;
  if (channel_.read(arguments, method))
    settle(method.delivery_tag, method.multiple, Settle::ack, method.kId);
}

void ChannelDeliveries::on_nack(std::string_view arguments) {
  amqp::BasicNack method;
  if (channel_.read(arguments, method))
    settle(method.delivery_tag, method.multiple, method.requeue ? Settle::requeue : Settle::reject,
           method.kId);
}

void ChannelDeliveries::on_reject(std::string_view arguments) {
  amqp::BasicReject method;
  if (channel_.read(arguments, method))
    settle(method.delivery_tag, false, method.requeue ? Settle::failed : Settle::failed_reject,
           method.kId);
}

void ChannelDeliveries::on_recover(MethodId id, std::string_view arguments) {
  amqp::BasicRecover method;
  if (!channel_.read(arguments, method)) return;
  if (!method.requeue) return channel_.error(ReplyCode::not_implemented, "requeue=false", id);
  if (settle_in_slices(0, Settle::requeue, id == amqp::BasicRecover::kId)) return;
  subscriptions_.requeue_all();
  if (id == amqp::BasicRecover::kId) channel_.reply(amqp::BasicRecoverOk{});
}

void ChannelDeliveries::settle(std::uint64_t tag, bool multiple, Settle how, MethodId method) {
  if (is_settling()) [[unlikely]] {
    const LongSettlement::Request& running = subscriptions_.long_settlement().request();
    const bool is_later = tag > running.last || (multiple && tag == 0);
    const bool keeps_order =
        multiple ? how == running.how : how == Settle::ack || running.how == Settle::ack;
    if (!is_later || !keeps_order) subscriptions_.long_settlement().finish();
  }
  if (multiple && settle_in_slices(tag, how)) return;
  if (!subscriptions_.settle(tag, multiple, how))
    channel_.error(ReplyCode::precondition_failed, "unknown delivery tag " + std::to_string(tag),
                   method);
}

bool ChannelDeliveries::settle_in_slices(std::uint64_t tag, Settle how, bool confirms_recovery) {
  const auto last = subscriptions_.end_of_long_settlement(tag);
  if (!last) return false;
  subscriptions_.long_settlement().start({0, *last, how}, [this, confirms_recovery] {
    if (confirms_recovery) channel_.reply(amqp::BasicRecoverOk{});
  });
  return true;
}

void ChannelDeliveries::check_timeouts(Millis now) {
  const bool hears_cancel = channel_.session().connection().client_can("consumer_cancel_notify");
  if (const auto limit = subscriptions_.timed_out(
          now, hears_cancel ? TimeoutAnswer::cancel : TimeoutAnswer::close))
    channel_.error(
        ReplyCode::precondition_failed,
        "delivery acknowledgement on channel " + std::to_string(channel_.number()) +
            " timed out. Timeout value used: " + std::to_string(*limit) +
            " ms. This timeout value can be configured, see consumers doc guide to learn more",
        0);
}

}  // namespace warren::broker
