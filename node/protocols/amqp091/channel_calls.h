#pragma once
// The method call that a channel is processing: its replies, its errors and what it waits for. The
// parts of a channel reach the client and the broker through this class.

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "node/clients/caller.h"
#include "node/protocols/amqp091/session.h"
#include "node/wire/amqp091/connection.h"

namespace warren::broker {

/// Owner: its channel. Later frames of the channel wait while something is suspended.
class ChannelCalls : public Caller {
 public:
  /// Handles a method as if it had just arrived.
  using Make = std::function<void(amqp::MethodId, std::string_view)>;

  ChannelCalls(Session& session, std::uint16_t number, Make make);

  Session& session() const { return session_; }

  // ---- used by the channel
  /// begin() and end() enclose the handling of one frame. A method's id and arguments are kept, so
  /// that the call can be repeated.
  void begin(amqp::MethodId id = 0, std::string_view arguments = {}) {
    in_call_ = true;
    call_id_ = id;
    call_arguments_ = arguments;
  }
  void end() {
    call_id_ = 0;
    in_call_ = false;
  }
  bool waits() const { return pending_ > 0; }
  /// Schedules Channel::flush_confirms() for the end of the turn.
  void want_flush();
  bool flush_due{false};

  // ---- used by the channel's parts
  template <class Method>
  bool read(std::string_view arguments, Method& method) {
    if (amqp::decode(arguments, method)) return true;
    error(amqp::ReplyCode::frame_error, "cannot decode the arguments", Method::kId);
    return false;
  }
  template <class Method>
  void reply(const Method& method) {
    session_.connection().output().method(number(), method);
    session_.touch();
  }
  void error(amqp::ReplyCode code, std::string text, amqp::MethodId method);
  /// If Caller::may_retry holds, the call is retried instead of failing.
  void error(const Error& error, amqp::MethodId method);
  /// Returns true if the current call will be repeated.
  bool retries(const Error& failure);
  /// A copy of a call whose result comes after end().
  struct KeptCall {
    amqp::MethodId id{0};
    std::string arguments;
    Attempt attempt;
  };
  KeptCall keep_call() const { return {call_id_, std::string(call_arguments_), attempt_}; }
  /// Returns true if the call waits for the fault to pass, and will then be repeated.
  bool waits_after(const Error& failure, KeptCall call);
  /// Like error(), but the call can wait for an outage even after end().
  void fail_or_wait(const Error& failure, KeptCall call);
  /// Later frames wait until the returned function has been called (once).
  std::function<void()> suspend();
  /// Handles a name that is unknown here but may be known to another member: waits until this node
  /// has caught up, and repeats the call. Returns false if this node cannot be behind or has
  /// already repeated the call.
  bool look_again();
  /// Repeats the current call, which has done one slice of its work.
  void repeat_in_next_turn();
  Attempt& attempt() { return attempt_; }

 private:
  /// Returns a function that repeats the current call. Call that function once. Later frames wait
  /// until then.
  Retry make_again();
  Retry repetition_of(amqp::MethodId id, std::string arguments);

  Session& session_;
  const Make make_;
  int pending_{0};
  bool in_call_{false};
  amqp::MethodId call_id_{0};  // of the current call; 0 = none
  std::string_view call_arguments_;
  Attempt attempt_;
};

}  // namespace warren::broker
