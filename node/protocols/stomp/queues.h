#pragma once
// Declares and deletes the queues that a session's destinations name.

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "node/clients/topology.h"
#include "node/protocols/stomp/connection.h"
#include "node/protocols/stomp/destination.h"

namespace warren::stomp {

/// Each function calls `then` on success, at once or later. Otherwise it refuses the frame.
/// Owner: the session.
class DestinationQueues {
 public:
  using Then = std::function<void()>;
  using Named = std::function<void(const std::string& queue)>;

  DestinationQueues(Connection& connection, broker::Caller& caller)
      : connection_(connection), caller_(caller), topology_(caller) {}

  /// Declares the queue of /queue/name with the frame's headers, unless this session has done so.
  void declare_shared(const std::string& name, const Then& then);
  /// Declares the queue of a subscription to a topic or an exchange.
  void declare_for_subscription(const Destination& destination, const Named& then);
  void declare_temporary(const Named& then);
  /// Refuses no frame. `done` gets the reason if the binding is refused.
  void bind(const Destination& destination, const std::string& queue,
            const std::function<void(const std::optional<Refusal>&)>& done);
  /// Refuses the frame, after it has deleted the queue if declare_for_subscription() created one.
  void refuse_subscription(const Refusal& refusal);
  void on_consumer_started() { unconsumed_.reset(); }
  /// Deletes the auto-delete queue of a SUBSCRIBE that the end of the connection has interrupted.
  /// That queue has never had a consumer, so it would not end by itself.
  void abandon_subscription();
  void remove(const std::string& queue, bool is_awaited, const Then& then);

 private:
  static constexpr std::size_t kRememberedMax = 4096;

  struct Unconsumed {
    std::string name;
    metadata::QueueUid earlier_uid;  ///< of the queue that had this name before the frame, or 0
  };

  metadata::QueueDef definition(const std::string& name) const;
  bool keeps_legacy_queues() const;
  bool wants_private_subscription(const std::string& name) const;
  bool wants_private_queue(const std::string& name) const;
  void declare_with_headers(metadata::QueueDef def, const Then& then);
  void declare(metadata::QueueDef def, bool generated, const Then& then);

  Connection& connection_;
  broker::Caller& caller_;
  broker::Topology topology_;
  /// Whether each declared queue ends with its subscribers. Forgotten as a whole at kRememberedMax.
  std::map<std::string, bool> declared_;
  std::string created_;  // by the last declaration; empty if it was exclusive or existed already
  std::optional<Unconsumed> unconsumed_;  // from the declaration until its consumer has started
};

/// Whether the frame asks for a durable subscription. `persistent` is the header's older name.
bool is_durable_subscription(const Frame& frame);
Refusal missing_subscription_id();

}  // namespace warren::stomp
