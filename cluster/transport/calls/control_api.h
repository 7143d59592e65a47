#pragma once
// What stands between the control service and the node: a call by name with JSON arguments,
// answered with rows and one result. The node implements Handler; node/control/control-methods.md lists the
// methods.

#include <boost/json/fwd.hpp>
#include <memory>
#include <string>

#include "base/audit.h"
#include "base/clock.h"
#include "base/result.h"
#include "cluster/transport/auth/handshake.h"

namespace warren::transport {

/// Where the answer of one call goes.
/// Thread safety: every method from any thread; rows keep the order of one calling thread.
/// Order:    any number of rows, then exactly one of done and fail. What comes later is dropped.
/// Repeat:   a sink that is let go of without an answer fails the call with Errc::internal.
class CallSink {
 public:
  virtual ~CallSink() = default;
  /// Sends one row. False when the caller has gone or too much is waiting: stop producing.
  virtual bool row(const boost::json::object& row) = 0;
  virtual void done(const boost::json::value& result) = 0;
  /// The same with the result as JSON text, for large ones that were made in pieces. False: not taken, use done().
  virtual bool done_text(std::string& /*result*/) { return false; }
  void fail(const Error& error) { on_failure(error); }
  void fail(Errc code, std::string text, Cause cause = {}) { on_failure(make_error(code, std::move(text), cause)); }
  /// True when nobody waits for the answer any more.
  virtual bool closed() const = 0;
  /// Time the caller will wait, counted from the call's arrival; 0 = no limit.
  virtual Millis deadline_ms() const = 0;
  /// Who called, as proved by the handshake.
  virtual const PeerIdentity& peer() const = 0;
  /// The caller as the audit log and events name it; nobody when it is another node.
  virtual Actor caller() const { return {}; }

 protected:
  virtual void on_failure(const Error& error) = 0;
};

/// Answers control calls.
/// Owner: called on a gRPC thread, several at once; must not block, only post to its own loop.
class Handler {
 public:
  virtual ~Handler() = default;
  virtual void call(std::string method, boost::json::object args,
                    std::shared_ptr<CallSink> sink) = 0;
};

}  // namespace warren::transport
