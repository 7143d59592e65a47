#include "node/protocols/amqp091/channel_calls.h"

#include <utility>

#include "node/broker/attribution.h"

namespace warren::broker {

using amqp::MethodId;
using amqp::ReplyCode;

ChannelCalls::ChannelCalls(Session& session, std::uint16_t number, Make make)
    : session_(session),
      vhost_(*session.broker().vhost(session.vhost_name())),
      number_(number),
      make_(std::move(make)),
      alive_(std::make_shared<char>()) {}

void ChannelCalls::want_flush() {
  if (!flush_due) session_.touch_channel(number_);
  flush_due = true;
}

std::string ChannelCalls::name() const {
  return session_.name() + " (" + std::to_string(number_) + ")";
}

std::function<void()> ChannelCalls::make_again(bool caught_up, int waited) {
  return [this, caught_up, waited, alive = alive(), id = std::exchange(call_id_, 0),
          arguments = std::string(call_arguments_), resume = suspend()] {
    if (alive.expired()) return;
    looked_again_ = caught_up;
    waited_ = waited;
    make_(id, arguments);
    if (alive.expired()) return;
    looked_again_ = false;
    waited_ = 0;
    resume();
  };
}

bool ChannelCalls::look_again() {
  if (call_id_ == 0 || looked_again_ || !broker().env().may_be_behind()) return false;
  broker().env().catch_up([this, alive = alive(), again = make_again(true, waited_)](bool sure) {
    if (!alive.expired()) found_all_ = sure;
    again();
  });
  return true;
}

void ChannelCalls::nothing_to_delete(MethodId method, const std::function<void()>& ok) {
  if (look_again()) return;
  if (!looked_in_vain()) return ok();
  error(make_error(Errc::unavailable,
                   "no_majority: this node does not know the object and cannot ask the cluster; "
                   "nothing was changed"),
        method);
}

bool ChannelCalls::wait_for_end(std::string_view name) {
  const auto* def = broker().catalogue().find_queue(vhost_name(), name);
  const auto state =
      def == nullptr ? QueueDeleter::State::open : broker().queue_deleter().state(def->uid);
  const bool judged = def != nullptr && broker().queue_deleter().judges(def->uid);
  // Whether the queue of a node that hangs will end is not known for a minute: nobody waits for so
  // long.
  constexpr int kOften = 5;
  const bool elsewhere = judged && !def->moves() && def->home != broker().options().self;
  const bool waits =
      state != QueueDeleter::State::open || (judged && (!elsewhere || waited_ < kOften));
  if (!waits || call_id_ == 0) return false;
  if (state != QueueDeleter::State::stuck)
    broker().queue_deleter().when_gone(def->uid, make_again(false, waited_ + 1));
  else
    error(
        ReplyCode::precondition_failed,
        where("queue", name) + " is being deleted, and the cluster has no majority to agree to it",
        call_id_);
  return true;
}

void ChannelCalls::error(ReplyCode code, std::string text, MethodId method) {
  if (code == ReplyCode::not_found && look_again()) return;
  broker().log().error(
      LogArea::channel,
      "Channel error on connection {} (vhost: '{}', user: '{}'), channel {}: {} - {}",
      session_.name(), vhost_name(), session_.user(), number_, amqp::reply_code_name(code), text);
  session_.connection().channel_error(number_, amqp::AmqpError{code, std::move(text), method});
  session_.touch();
}

void ChannelCalls::error(const Error& e, MethodId method) {
  ReplyCode code = ReplyCode::internal_error;
  switch (e.code) {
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
      // What waited may close this channel: `this` may be gone behind the call.
      Session& session = session_;
      session.connection().channel_ready(number_);
      session.touch();
    }
  };
}

void ChannelCalls::apply(const metadata::Command& command, MethodId method,
                         std::function<void()> then) {
  auto resume = suspend();
  const bool deletes = std::holds_alternative<metadata::DeleteQueue>(command) ||
                       std::holds_alternative<metadata::DeleteExchange>(command);
  apply_as(broker(), actor_of(session_), command,
           [this, alive = alive(), method, deletes, then = std::move(then),
            resume = std::move(resume)](Result<void> result) {
             if (alive.expired()) return;
             // Somebody else was quicker: gone is what was asked for.
             const bool gone = deletes && !result && result.error().code == Errc::not_found;
             if (!result && !gone)
               error(result.error(), method);
             else
               then();
             resume();
           });
}

std::string ChannelCalls::where(std::string_view kind, std::string_view name) const {
  std::string text(kind);
  text += " '";
  text += name;
  text += "' in vhost '";
  text += vhost_name();
  text += "'";
  return text;
}

bool ChannelCalls::may_read(std::string_view queue, MethodId method) {
  auto granted = broker().access().require(session_.who(), vhost_name(), access::Permission::read,
                                           access::ResourceKind::queue, queue);
  if (granted) return true;
  error(ReplyCode::access_refused, granted.error().text, method);
  return false;
}

}  // namespace warren::broker
