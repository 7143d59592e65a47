#pragma once
// The client on whose behalf MessageWriter, Subscriptions and Topology act: an AMQP channel, a
// connection of a protocol without channels, or one request of the HTTP API.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "node/broker/trace.h"
#include "node/clients/client_session.h"
#include "node/clients/outage_wait.h"
#include "node/clients/rights.h"

namespace warren::broker {

/// The state of a call across its retries.
struct Attempt {
  bool caught_up{false};     ///< the node has tried to catch up with the cluster for this call
  bool in_vain{false};       ///< the catch-up failed, so an unknown name may exist after all
  bool awaits_lease{false};  ///< the next catch-up waits for ClusterView::freshness instead
  int waited{0};             ///< how often the call has waited for the deletion of a queue
  int answers{0};            ///< how many answers of a remote backend the call has waited for

  bool is_optional{false};               ///< a failure does no harm, so it waits for no outage
  std::size_t kept_bytes{0};             ///< the size of the arguments that a wait keeps in memory
  std::optional<Millis> outage_since{};  ///< when the call first met an outage
};

/// Owner: the protocol. No callback is made after close() or destruction.
class Caller {
 public:
  using Retry = std::function<void(Attempt)>;

  /// Requires: the session has entered its virtual host. `channel` is 0 in a protocol without
  /// channels.
  Caller(ClientSession& session, std::uint16_t channel);
  /// A caller without a connection. Requires: `who` and `actor` outlive it.
  Caller(Broker& broker, VhostRuntime& vhost, const access::Identity& who, const Actor& actor);
  ~Caller();
  Caller(const Caller&) = delete;
  Caller& operator=(const Caller&) = delete;

  Broker& broker() const { return broker_; }
  VhostRuntime& vhost() const { return *vhost_; }
  const std::string& vhost_name() const { return vhost_->name; }
  /// Null without a connection.
  ClientSession* connection() const { return connection_; }
  std::uint16_t number() const { return number_; }
  const access::Identity& who() const { return who_; }
  Asker asker() const;
  /// The actor of a request that begins now. Its requester goes with this object, with its socket,
  /// or when `has_given_up` says so, but never within the request's first Validity. A client can
  /// therefore send a request and close at once.
  Actor actor(std::function<bool()> has_given_up = {}) const;
  TracedClient traced() const;

  /// Whether a body of this size exceeds max_message_size.
  bool is_too_large(std::uint64_t body_size) const {
    return body_size > broker_.options().max_message_size;
  }

  const MessageCounts& counts() const { return counts_; }
  ProtocolCounts& protocol_counts() const { return protocol_; }
  /// Counts an event of publishing.
  void count(std::uint64_t MessageCounts::*what, std::uint64_t n = 1) {
    add(protocol_.published, what, n);
  }
  /// Counts published messages against the rate limits of the user and the virtual host.
  /// Requires: FlowControl::limits_rates().
  void charge_rate(std::uint64_t messages, std::uint64_t bytes) const;
  /// Counts an event of consuming. `queue_type` is an index of ProtocolCounts::by_queue_type.
  template <class Type>
  void count_delivery(Type queue_type, std::uint64_t MessageCounts::*what, std::uint64_t n = 1) {
    add(protocol_.by_queue_type[static_cast<std::size_t>(queue_type)], what, n);
  }
  /// These two keep the protocol's numbers of publishers and consumers.
  void note_publisher();
  void note_consumers(std::size_t count);

  std::weak_ptr<char> alive() const { return alive_; }
  bool closed() const { return alive_ == nullptr; }
  void close() { alive_.reset(); }

  /// Whether the call should catch up with the cluster first, because another node may know a name
  /// that this node does not.
  bool may_catch_up(const Attempt& attempt) const {
    return attempt.awaits_lease || (!attempt.caught_up && broker_.env().may_be_behind());
  }
  void catch_up(Attempt attempt, Retry again) const;
  /// Whether the call may succeed later: a name is unknown and the node may be behind, a
  /// permission check is pending, a connection's message goes to a held queue, or
  /// OutageWait::admits().
  bool may_retry(const Error& error, const Attempt& attempt) const;
  /// Calls `again` once the node has caught up or the backend has answered, or once the hold or
  /// the outage may have ended. Requires: may_retry().
  void retry(const Error& error, Attempt attempt, Retry again) const;
  /// Returns the error of a message that must wait for this held queue: exhausted.
  Error held_error(metadata::QueueUid queue);

  /// Errors: permission_denied, or pending.
  Result<void> may_read(std::string_view queue) const;
  /// Errors: not_found; unreachable_error(), unless may_await_leader(); already_exists: the queue
  /// is exclusive to another connection.
  Result<std::shared_ptr<QueueEndpoint>> find_queue(std::string_view name) const;
  /// may_read(), then find_queue().
  Result<std::shared_ptr<QueueEndpoint>> readable_queue(std::string_view name) const;
  /// Converts a queue's refusal into an error with the text for the client.
  Error error_of(QueueError refused, const metadata::QueueDef& def) const;
  /// "queue 'q' in vhost 'v'".
  std::string where(std::string_view kind, std::string_view name) const;

  OutageWait outage_wait{*this};
  /// The broker has failed a request for a reason of its own, which ends this caller.
  mutable bool is_interrupted{false};

 private:
  bool is_held(const Error& error) const { return held_by_ != 0 && error.code == Errc::exhausted; }
  void add(MessageCounts& of_protocol, std::uint64_t MessageCounts::*what, std::uint64_t n) {
    of_protocol.*what += n;
    counts_.*what += n;
    vhost_->messages.*what += n;
    broker_.totals.messages.*what += n;
  }

  Broker& broker_;
  const std::shared_ptr<VhostRuntime> vhost_;  // a request may outlast its virtual host
  const access::Identity& who_;
  ProtocolCounts& protocol_;
  ClientSession* const connection_{nullptr};
  const Actor* const actor_{nullptr};  // set only without a connection
  const std::uint16_t number_{0};
  bool publishes_{false};
  std::uint32_t consumers_{0};
  mutable metadata::QueueUid held_by_{0};  // from held_error() until retry()
  std::shared_ptr<char> alive_{std::make_shared<char>()};
  MessageCounts counts_;
};

/// The error for a call that is not retried. A node that could not catch up does not tell an
/// application that a name is missing, because the cluster may know it. A refusal by a failing
/// login backend is reported as an outage too.
Error final_error(const Caller& caller, const Error& error, const Attempt& attempt);
/// Whether the feature flag fair_delivery_limit is enabled.
bool has_fair_delivery_limit(const Caller& caller);
/// Whether the end of the caller must not count against the messages that it holds.
bool is_end_excused(const Caller& caller);
/// The error of a request that is not sent anew: cancelled.
Error abandoned_error();
/// Calls `again` when the hold of the queue may have ended. Requires: the caller has a connection.
void wait_for_hold(const Caller& caller, metadata::QueueUid queue, Caller::Retry again);

}  // namespace warren::broker
