#include "node/protocols/amqp091/channel_calls.h"

#include <utility>

namespace warren::broker {

using amqp::MethodId;
using amqp::ReplyCode;

ChannelCalls::ChannelCalls(Session& session, std::uint16_t number, Make make)
    : Caller(session, number), session_(session), make_(std::move(make)) {}

void ChannelCalls::want_flush() {
  if (!flush_due) session_.touch_channel(number());
  flush_due = true;
}

Caller::Retry ChannelCalls::make_again() {
  return [this, alive = alive(), id = std::exchange(call_id_, 0),
          arguments = std::string(call_arguments_), resume = suspend()](Attempt attempt) {
    attempt_ = attempt;
    make_(id, arguments);
    if (alive.expired()) return;
    attempt_ = {};
    resume();
  };
}

bool ChannelCalls::look_again() {
  if (call_id_ == 0 || !may_catch_up(attempt_)) return false;
  catch_up(attempt_, make_again());
  return true;
}

void ChannelCalls::error(ReplyCode code, std::string text, MethodId method) {
  if (code == ReplyCode::not_found) {
    if (look_again()) return;
    Error missing = final_error(*this, make_error(Errc::not_found, std::move(text)), attempt_);
    if (missing.code != Errc::not_found) code = ReplyCode::internal_error;
    text = std::move(missing.text);
  }
  broker().log().error(
      LogArea::channel,
      "Channel error on connection {} (vhost: '{}', user: '{}'), channel {}: {} - {}",
      session_.name(), vhost_name(), session_.user(), number(), amqp::reply_code_name(code), text);
  session_.connection().channel_error(number(), amqp::AmqpError{code, std::move(text), method});
  session_.touch();
}

void ChannelCalls::error(const Error& e, MethodId method) {
  if (call_id_ != 0 && may_retry(e, attempt_)) return retry(e, attempt_, make_again());
  ReplyCode code = ReplyCode::internal_error;
  switch (final_error(*this, e, {}).code) {
    case Errc::not_found: code = ReplyCode::not_found; break;
    case Errc::permission_denied: code = ReplyCode::access_refused; break;
    case Errc::already_exists: code = ReplyCode::resource_locked; break;  // exclusive elsewhere
    case Errc::invalid_argument:
    case Errc::conflict:
    case Errc::exhausted: code = ReplyCode::precondition_failed; break;
    case Errc::unsupported: code = ReplyCode::not_implemented; break;
    default: break;
  }
  error(code, e.text, method);
}

std::function<void()> ChannelCalls::suspend() {
  ++pending_;
  return [this, alive = alive()] {
    if (alive.expired()) return;
    --pending_;
    if (pending_ == 0 && !in_call_) {
      // The waiting frames may close this channel, so `this` may be destroyed by the call.
      Session& session = session_;
      session.connection().channel_ready(number());
      session.touch();
    }
  };
}

}  // namespace warren::broker
