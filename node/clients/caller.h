#pragma once
// The client on whose behalf MessageWriter, Subscriptions and Topology act: an AMQP channel, a
// connection of a protocol without channels, or one request of the HTTP API.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "node/broker/trace.h"
#include "node/clients/client_session.h"
#include "node/clients/rights.h"

namespace warren::broker {

/// What has been tried for one call that is made again.
struct Attempt {
  bool caught_up{false};  ///< the node has tried to catch up with the cluster for this call
  bool in_vain{false};    ///< that has failed, so an unknown name may exist after all
  int waited{0};          ///< times that it has waited for the deletion of a queue
  int answers{0};         ///< of a remote backend, that it has waited for
};

/// Owner: the protocol. No callback is made after close() or destruction.
class Caller {
 public:
  using Retry = std::function<void(Attempt)>;

  /// Requires: the session has entered its virtual host. `channel` is 0 without channels.
  Caller(ClientSession& session, std::uint16_t channel);
  /// A caller without a connection. Requires: `who` and `actor` outlive it.
  Caller(Broker& broker, VhostRuntime& vhost, const access::Identity& who, const Actor& actor);

  Broker& broker() const { return broker_; }
  VhostRuntime& vhost() const { return *vhost_; }
  const std::string& vhost_name() const { return vhost_->name; }
  /// Null without a connection.
  ClientSession* connection() const { return connection_; }
  std::uint16_t number() const { return number_; }
  const access::Identity& who() const { return who_; }
  Asker asker() const;
  Actor actor() const;
  TracedClient traced() const;

  const MessageCounts& counts() const { return counts_; }
  void count(std::uint64_t MessageCounts::*what, std::uint64_t n = 1) {
    counts_.*what += n;
    vhost_->messages.*what += n;
    broker_.totals.messages.*what += n;
  }

  std::weak_ptr<char> alive() const { return alive_; }
  bool closed() const { return alive_ == nullptr; }
  void close() { alive_.reset(); }

  /// Another node may know a name that this node does not.
  bool may_catch_up(const Attempt& attempt) const {
    return !attempt.caught_up && broker_.env().may_be_behind();
  }
  void catch_up(Attempt attempt, Retry again) const;
  /// The call may succeed later: a name is unknown and the node may be behind, or a permission
  /// check is pending.
  bool may_retry(const Error& error, const Attempt& attempt) const;
  /// Calls `again` when it is worth it. Requires: may_retry().
  void retry(const Error& error, Attempt attempt, Retry again) const;

  /// Errors: permission_denied, or pending.
  Result<void> may_read(std::string_view queue) const;
  /// Errors: not_found, also when its node is down; already_exists: it is exclusive to another.
  Result<std::shared_ptr<QueueEndpoint>> find_queue(std::string_view name) const;
  /// may_read(), then find_queue().
  Result<std::shared_ptr<QueueEndpoint>> readable_queue(std::string_view name) const;
  /// A queue's refusal, with the text for the client.
  Error error_of(QueueError refused, const metadata::QueueDef& def) const;
  /// "queue 'q' in vhost 'v'".
  std::string where(std::string_view kind, std::string_view name) const;

 private:
  Broker& broker_;
  const std::shared_ptr<VhostRuntime> vhost_;  // a request may outlast its virtual host
  const access::Identity& who_;
  ClientSession* const connection_{nullptr};
  const Actor* const actor_{nullptr};  // without a connection
  const std::uint16_t number_{0};
  std::shared_ptr<char> alive_{std::make_shared<char>()};
  MessageCounts counts_;
};

}  // namespace warren::broker
