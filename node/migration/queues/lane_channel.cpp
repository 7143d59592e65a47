#include "node/migration/queues/lane_channel.h"

#include <fmt/format.h>

namespace warren::migration {

LaneChannel::LaneChannel(std::shared_ptr<SharedLink> link, Events events)
    : link_(std::move(link)), events_(std::move(events)), number_(link_->attach(*this)) {
  if (link_->is_ready()) open();
}

LaneChannel::~LaneChannel() {
  close();
  set_held_bytes(0);
  if (state_ == State::closing)
    link_->channels_[number_] = nullptr;
  else
    link_->channels_.erase(number_);
}

void LaneChannel::open() {
  if (state_ != State::waiting) return;
  state_ = State::opening;
  await(amqp::ChannelOpenOk::kId);
  on_answer_ = [this](std::string_view) { state_ = State::open; };
  write(amqp::ChannelOpen{});
}

void LaneChannel::close() {
  if (state_ == State::waiting) state_ = State::closed;
  if (state_ >= State::closing) return;
  state_ = State::closing;
  await(amqp::ChannelCloseOk::kId);
  on_answer_ = [this](std::string_view) { state_ = State::closed; };
  write(amqp::ChannelClose{static_cast<std::uint16_t>(amqp::ReplyCode::success), "Goodbye"});
}

void LaneChannel::await(amqp::MethodId answer) {
  awaited_ = answer;
  asked_at_ = link_->env_.steady_ms();
}

void LaneChannel::fail(std::string_view why) {
  if (error_.empty()) error_ = fmt::format("{}: {}", link_->link_->peer(), why);
  close();
}

void LaneChannel::tick() {
  constexpr Millis kAnswerMs = 70'000;
  if (!on_answer_ || !link_->is_ready()) return;
  const Millis now = link_->env_.steady_ms();
  if (!link_->is_reading() || link_->is_blocked()) asked_at_ = now;
  if (now - asked_at_ > kAnswerMs)
    link_->fail(fmt::format("{}: a channel gave no answer within {} s", link_->link_->peer(),
                            kAnswerMs / 1000));
}

void LaneChannel::set_held_bytes(std::size_t bytes) {
  link_->held_.resize(link_->held_.size() - std::exchange(held_bytes_, bytes) + bytes);
}

Result<void> LaneChannel::publish(const amqp::BasicPublish& to, std::string_view properties,
                                  const BlockRef& body) {
  return link_->link_->client().publish_on(number_, to, properties, body->bytes(), body);
}

void LaneChannel::on_method(amqp::MethodId id, std::string_view arguments) {
  if (on_answer_ && id == awaited_) return std::exchange(on_answer_, nullptr)(arguments);
  if (id == amqp::ChannelClose::kId) {
    // If both peers close a channel at once, each of them still answers the other.
    if (state_ != State::closing) {
      state_ = State::closed;
      on_answer_ = nullptr;
    }
    if (amqp::ChannelClose refusal; read(arguments, refusal)) fail(refusal.reply_text);
    return;
  }
  if (state_ != State::open) return;
  const Result<bool> has_content = content_.begin(id, arguments);
  if (!has_content) return fail(has_content.error().text);
  if (!*has_content) on_notice(id, arguments);
}

void LaneChannel::on_notice(amqp::MethodId id, std::string_view arguments) {
  switch (id) {
    case amqp::BasicGetEmpty::kId: return events_.empty();
    case amqp::BasicAck::kId:
      if (amqp::BasicAck ack; read(arguments, ack))
        events_.confirm(ack.delivery_tag, ack.multiple, true);
      return;
    case amqp::BasicNack::kId:
      if (amqp::BasicNack nack; read(arguments, nack))
        events_.confirm(nack.delivery_tag, nack.multiple, false);
      return;
    case amqp::BasicCancel::kId:
      return fail("the consumer was cancelled: its queue was deleted or has moved");
    default: return fail(fmt::format("method {}.{} is not expected", id >> 16, id & 0xFFFF));
  }
}

void LaneChannel::on_content(std::uint8_t type, std::string_view payload) {
  if (state_ != State::open) return;
  const Result<bool> is_complete = content_.add(type, payload);
  if (!is_complete) return fail(is_complete.error().text);
  if (!*is_complete) return;
  // The confirm of a returned message follows, and must not be believed.
  if (content_.is_return())
    return fail(fmt::format("a message has reached no queue ({})", content_.take().exchange));
  events_.delivery(content_.take());
}

}  // namespace warren::migration
