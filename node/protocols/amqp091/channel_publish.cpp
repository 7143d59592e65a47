// Translates basic.publish and its content frames into calls of MessageWriter.

#include <algorithm>

#include "base/error_cause.h"
#include "node/protocols/amqp091/channel_publisher.h"

namespace warren::broker {

using amqp::BasicPublish;
using amqp::ReplyCode;

namespace {

/// A transaction's message is routed when it arrives, so it waits here for current bindings. If it
/// cannot wait at all, the commit reports the failure.
/// Returns false if the content header will be repeated or has been refused.
bool may_keep_route(ChannelCalls& channel, MessageWriter& writer, std::string_view props) {
  const bool has_waited = channel.attempt().outage_since.has_value();
  if (has_waited) {
    if (const auto routed = writer.route_again(); !routed)
      return channel.error(routed.error(), BasicPublish::kId), false;
    if (writer.needs_catch_up(channel.attempt(), true)) return channel.look_again(), false;
  }
  const Result<void> sure = writer.check_confirmable(props);
  if (sure || sure.error().cause == Cause::queue_unreachable) return true;
  if (!has_waited) return !channel.retries(sure.error());
  channel.error(sure.error(), BasicPublish::kId);
  return false;
}

}  // namespace

ChannelPublisher::ChannelPublisher(ChannelCalls& channel, ChannelDeliveries& deliveries)
    : channel_(channel),
      confirms_(channel),
      transaction_(channel, deliveries.subscriptions(), writer_,
                   [this](MessageView message) {
                     if (!channel_.closed()) return_unroutable(message);
                   }),
      writer_(channel, *this) {
  writer_.use_reply_token(deliveries.reply_token());
  writer_.role().watch(deliveries.subscriptions());
}

void ChannelPublisher::abandon() {
  confirms_.abandon();
  transaction_.abandon();
  writer_.abandon();
}

void ChannelPublisher::on_publish(std::string_view arguments) {
  channel_.begin(BasicPublish::kId, arguments);
  BasicPublish method;
  if (!channel_.read(arguments, method)) return channel_.end();
  const auto unroutable = method.mandatory ? IfUnroutable::give_back : IfUnroutable::drop;
  writer_.set_unconfirmed(!confirms_.on() && !transaction_.on());
  if (method.immediate)
    channel_.error(ReplyCode::not_implemented, "immediate=true", BasicPublish::kId);
  else if (const auto routed = writer_.route(method.exchange, method.routing_key, unroutable);
           !routed)
    channel_.error(routed.error(), BasicPublish::kId);
  else if (writer_.needs_catch_up(channel_.attempt(), confirms_.on() || transaction_.on()))
    channel_.look_again();
  channel_.end();
}

void ChannelPublisher::on_content_header(std::uint64_t body_size, std::string_view props) {
  if ((!writer_.has_route() && !channel_.attempt().outage_since) || channel_.closed()) return;
  channel_.begin(kContentHeader, props);
  if (transaction_.on()) [[unlikely]] {
    waiting_body_size_ = body_size;
    if (!may_keep_route(channel_, writer_, props)) return channel_.end();
  }
  if (const auto begun = writer_.begin(props, body_size); !begun) [[unlikely]]
    refuse(begun.error(), body_size);
  else if (body_size == 0)
    finish();
  channel_.end();
}

void ChannelPublisher::refuse(const Error& error, std::uint64_t body_size) {
  waiting_body_size_ = body_size;
  if (error.code == Errc::corruption)
    return channel_.error(ReplyCode::syntax_error, error.text, BasicPublish::kId);
  channel_.error(error, BasicPublish::kId);
}

void ChannelPublisher::on_content_body(std::string_view bytes) {
  if (!writer_.writing()) return;
  channel_.begin();
  writer_.append(bytes);
  if (writer_.missing() == 0) finish();
  channel_.end();
}

Protocol::BodyWindow ChannelPublisher::body_window(std::size_t in_frame) {
  // For smaller bodies and frames, a separate read costs more than the copy that it saves.
  constexpr std::size_t kBodyLeast = 256 << 10, kFrameLeast = 8 << 10, kWindowMax = 256 << 10;
  if (!writer_.writing() || writer_.body_size() < kBodyLeast) return {};
  if (in_frame < kFrameLeast) {
    // An ordinary read is a multiple of the usual frame size, so every further one would also end
    // just before the end of a frame. A short read gets into the next frame instead.
    const bool large_frames = channel_.session().connection().frame_max() >= 8 * kFrameLeast;
    if (!large_frames) return {};
    return {writer_.room(in_frame), 0};
  }
  const bool frame_follows = in_frame <= kWindowMax && writer_.missing() >= in_frame + kFrameLeast;
  return {writer_.room(std::min(in_frame, kWindowMax)), frame_follows ? amqp::kFrameOverhead : 0};
}

void ChannelPublisher::finish() {
  if (transaction_.on()) [[unlikely]]
    return transaction_.keep(writer_.keep());
  const MessageWriter::Outcome outcome = writer_.finish();
  if (outcome == MessageWriter::Outcome::queued) [[likely]]
    return;
  if (outcome == MessageWriter::Outcome::returned) return_unroutable(writer_.finished());
  if (!confirms_.on()) return;
  // As in RabbitMQ, an unroutable message gets its own confirm, before later messages are
  // confirmed. Some clients count the acks.
  writer_.flush();
  channel_.flush_due = false;
  confirms_.flush();
}

void ChannelPublisher::return_unroutable(MessageView message) {
  amqp::BasicReturn method;
  method.reply_code = static_cast<std::uint16_t>(ReplyCode::no_route);
  method.reply_text = "NO_ROUTE";
  method.exchange = message.exchange();
  method.routing_key = message.routing_key();
  channel_.reply(method);
  returns_.write(message, message.props(), nullptr);
}

}  // namespace warren::broker
