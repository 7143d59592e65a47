#pragma once
// The call that a channel is making: answers, errors, and what it waits for. The channel's parts
// speak to their client and to the broker through it.

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "node/broker/broker.h"
#include "node/clients/rights.h"
#include "node/protocols/amqp091/session.h"
#include "node/broker/trace.h"
#include "node/wire/amqp091/connection.h"

namespace warren::broker {

/// Owner: its channel. Later frames of the channel wait while something is suspended.
class ChannelCalls {
 public:
  /// Takes a method as if it had just come.
  using Make = std::function<void(amqp::MethodId, std::string_view)>;

  ChannelCalls(Session& session, std::uint16_t number, Make make);

  Session& session() const { return session_; }
  Broker& broker() const { return session_.broker(); }
  VhostRuntime& vhost() const { return vhost_; }
  std::uint16_t number() const { return number_; }
  std::string name() const;
  const std::string& vhost_name() const { return session_.vhost_name(); }
  Asker asker() const { return {session_.who(), session_.id()}; }
  TracedClient traced() const { return {session_.name(), session_.user(), number_}; }
  const MessageCounts& counts() const { return counts_; }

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
  bool closed() const { return alive_ == nullptr; }
  /// From here on nothing that was asked for comes back.
  void close() { alive_.reset(); }
  /// Something is to be sent at the end of the turn: Channel::flush_confirms().
  void want_flush();
  bool flush_due{false};

  // ---- by its parts
  std::weak_ptr<char> alive() const { return alive_; }
  template <class Method>
  bool read(std::string_view arguments, Method& method) {
    if (amqp::decode(arguments, method)) return true;
    error(amqp::ReplyCode::frame_error, "cannot decode the arguments", Method::kId);
    return false;
  }
  template <class Method>
  void reply(const Method& method) {
    session_.connection().output().method(number_, method);
    session_.touch();
  }
  void error(amqp::ReplyCode code, std::string text, amqp::MethodId method);
  void error(const Error& error, amqp::MethodId method);
  /// Proposes a command; `then` runs when it is carried out, later frames wait.
  void apply(const metadata::Command& command, amqp::MethodId method, std::function<void()> then);
  /// Later frames wait until the returned function has been called (once).
  std::function<void()> suspend();
  /// A name is unknown here, but another member may know it: waits until this node is not behind,
  /// and does the whole call again. False: it is unknown to all.
  bool look_again();
  bool looked_again() const { return looked_again_; }
  /// It has looked again, and could not ask the cluster: what is unknown here may exist.
  bool looked_in_vain() const { return looked_again_ && !found_all_; }
  /// A name that is to be deleted is unknown: `ok` if that is sure, as gone is what was asked for.
  void nothing_to_delete(amqp::MethodId method, const std::function<void()>& ok);
  /// The queue of that name is about to be deleted, or may be: does the whole call again when that
  /// is decided. False: it is not.
  bool wait_for_end(std::string_view name);
  /// Raises an error when the client may not.
  bool may_read(std::string_view queue, amqp::MethodId method);
  void count(std::uint64_t MessageCounts::*what, std::uint64_t n = 1) {
    counts_.*what += n;
    vhost_.messages.*what += n;
    broker().totals.messages.*what += n;
  }
  /// "queue 'q' in vhost 'v'".
  std::string where(std::string_view kind, std::string_view name) const;

 private:
  /// Does the call that is being made once more when the returned function is called (once); later
  /// frames wait for that. `caught_up`: it need not look for unknown names again. `waited`: so
  /// often for the end of a queue.
  std::function<void()> make_again(bool caught_up, int waited);

  Session& session_;
  VhostRuntime& vhost_;
  const std::uint16_t number_;
  const Make make_;
  std::shared_ptr<char> alive_;
  int pending_{0};
  bool in_call_{false};
  amqp::MethodId call_id_{0};  // of the call that is being made; 0 = none
  std::string_view call_arguments_;
  bool looked_again_{false};
  int waited_{0};
  bool found_all_{true};  // when it looked again: what is still unknown is unknown to the cluster
  MessageCounts counts_;
};

}  // namespace warren::broker
