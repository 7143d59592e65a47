#pragma once
// The call that a channel is making: answers, errors, and what it waits for. The channel's parts
// speak to their client and to the broker through it.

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
  /// Takes a method as if it had just come.
  using Make = std::function<void(amqp::MethodId, std::string_view)>;

  ChannelCalls(Session& session, std::uint16_t number, Make make);

  Session& session() const { return session_; }

  // ---- by the channel
  /// Between the two a frame is taken; of a method it is known which, so that it can be made again.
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
  /// Something is to be sent at the end of the turn: Channel::flush_confirms().
  void want_flush();
  bool flush_due{false};

  // ---- by its parts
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
  /// Makes the call again instead, when Caller::may_retry holds.
  void error(const Error& error, amqp::MethodId method);
  /// Later frames wait until the returned function has been called (once).
  std::function<void()> suspend();
  /// A name is unknown here, but another member may know it: waits until this node is not behind,
  /// and does the whole call again. False: it is unknown to all.
  bool look_again();
  const Attempt& attempt() const { return attempt_; }

 private:
  /// Does the call that is being made once more when the returned function is called (once); later
  /// frames wait for that.
  Retry make_again();

  Session& session_;
  const Make make_;
  int pending_{0};
  bool in_call_{false};
  amqp::MethodId call_id_{0};  // of the call that is being made; 0 = none
  std::string_view call_arguments_;
  Attempt attempt_;
};

}  // namespace warren::broker
