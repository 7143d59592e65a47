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
  return repetition_of(std::exchange(call_id_, 0), std::string(call_arguments_));
}

Caller::Retry ChannelCalls::repetition_of(MethodId id, std::string arguments) {
  return [this, alive = alive(), id, arguments = std::move(arguments),
          resume = suspend()](Attempt attempt) {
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

void ChannelCalls::repeat_in_next_turn() {
  broker().work().add([alive = alive(), attempt = attempt_, again = make_again()] {
    if (!alive.expired()) again(attempt);
    return false;
  });
}

bool ChannelCalls::retries(const Error& failure) {
  if (call_id_ == 0) return false;
  attempt_.kept_bytes = call_arguments_.size();
  if (!may_retry(failure, attempt_)) return false;
  retry(failure, attempt_, make_again());
  return true;
}

bool ChannelCalls::waits_after(const Error& failure, KeptCall call) {
  call.attempt.kept_bytes = call.arguments.size();
  if (!outage_wait.admits(failure, call.attempt)) return false;
  retry(failure, call.attempt, repetition_of(call.id, std::move(call.arguments)));
  return true;
}

void ChannelCalls::fail_or_wait(const Error& failure, KeptCall call) {
  const MethodId id = call.id;
  if (!waits_after(failure, std::move(call))) error(failure, id);
}

void ChannelCalls::error(ReplyCode code, std::string text, MethodId method) {
  if (code == ReplyCode::not_found) {
    Error missing = make_error(Errc::not_found, std::move(text));
    if (retries(missing)) return;
    missing = final_error(*this, missing, attempt_);
    if (missing.code != Errc::not_found) code = ReplyCode::internal_error;
    text = std::move(missing.text);
  }
  if (code == ReplyCode::internal_error) session_.note_interruption();
  if (method == amqp::TxCommit::kId) is_interrupted = true;
  broker().log().error(
      LogArea::channel,
      "Channel error on connection {} (vhost: '{}', user: '{}'), channel {}: {} - {}",
      session_.name(), vhost_name(), session_.user(), number(), amqp::reply_code_name(code), text);
  session_.connection().channel_error(number(), amqp::AmqpError{code, std::move(text), method});
  session_.touch();
}

void ChannelCalls::error(const Error& e, MethodId method) {
  if (retries(e)) return;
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
