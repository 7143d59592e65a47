#pragma once
// Answers the requests that a client sends on a pair of links to the address /management. They
// declare, inspect and delete queues, exchanges and bindings, and renew the connection's token.
// Source: OASIS HTTP Semantics and Content over AMQP 1.0, with the resources of RabbitMQ 4.

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "base/result.h"
#include "node/clients/caller.h"
#include "node/clients/topology.h"

namespace warren::amqp10 {

/// Owner: the link pair, or its session. Requests are executed and answered in their order.
class Management final {
 public:
  /// Gets the encoded response message. A request that fails is answered with a status code.
  /// Errors: permission_denied: the session must end with amqp:unauthorized-access;
  /// unauthenticated: the token was refused, and the connection must close with that condition;
  /// corruption: the message is no request (amqp:decode-error); exhausted: too many requests wait.
  using Done = std::function<void(Result<std::string>)>;
  /// Replaces the connection's token (ClientSession::renew_secret).
  using Renew = std::function<void(std::string_view token, broker::ClientSession::Done done)>;

  /// The limits of one request, and of the requests that wait for an earlier one.
  static constexpr std::size_t kRequestBytesMax = 128 << 10, kWaitingMax = 64;

  /// Requires: `session` has a connection.
  explicit Management(broker::Caller& session, Renew renew = {});

  /// `payload` is the whole request message. `done` is called once, at once or later, unless this
  /// object has been destroyed or `session` closed. It may destroy this object.
  void request(std::string_view payload, Done done);

 private:
  struct Waiting {
    std::string payload;
    Done done;
  };

  void run_waiting();
  void run(std::string_view payload);
  void finish(Result<std::string> response);

  broker::Caller caller_;  // its own, so that its destruction ends all callbacks
  broker::Topology topology_;
  std::weak_ptr<char> session_alive_;
  Renew renew_;
  std::deque<Waiting> waiting_;  // the first is being executed while busy_
  bool busy_{false};
  bool in_loop_{false};
};

}  // namespace warren::amqp10
