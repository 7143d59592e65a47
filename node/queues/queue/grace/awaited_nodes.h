#pragma once
// The nodes whose consumers a queue expects back, and the rights that it keeps for them meanwhile.
// Pure. Owner: the queue's Dispatcher.

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <vector>

#include "cluster/membership/silence.h"
#include "node/queues/queue/dispatcher.h"
#include "node/queues/queue/grace/pending_purges.h"

namespace warren::broker {

/// Invariants: 1. at most one node has the place of the single active or exclusive consumer;
/// 2. after reconcile(), messages are withheld only while some node may hold them.
class AwaitedNodes {
 public:
  explicit AwaitedNodes(Dispatcher& dispatcher) : queue_(dispatcher), state_(dispatcher.state()) {}

  /// Begins a take-over. Returns true if a node may hold messages that it has not reported.
  bool expect(const NodeReports& reports);
  // These four carry out the calls of ServedQueue for nodes that are out of touch.
  void suspend(std::uint64_t member, HolderId first, bool is_taking_over);
  void reclaim(std::uint64_t member, std::span<const Holding> holdings);
  void resume(std::uint64_t member, const Subscribers& subscribers);
  void note_ended(std::uint64_t member);

  void note_subscription(const ConsumerSpec& spec);
  /// The expected active consumer does not return if its holder is in [first, end).
  void give_up_place(HolderId first, HolderId end);
  /// Ends the rights whose time is over. Requires: no take-over is under way.
  void reconcile();
  Millis next_due() const;

  bool empty() const { return nodes_.empty() && reconnects_until_ == 0 && purges_.empty(); }
  PendingPurges& purges() { return purges_; }
  /// Whether consumers are about to subscribe, so that no message should be dropped for them.
  bool expects_consumers() const;
  /// The consumers that still exist for their clients.
  std::uint64_t consumer_count() const;
  bool has_absent() const;
  /// Whether a node has reported consumers that have not subscribed again yet.
  bool has_resubscribing() const;
  /// Whether the new consumer of a classic queue conflicts with an awaited one.
  bool shuts_out(const ConsumerSpec& spec) const;
  /// Whether no message may overtake the withheld ones, because the queue has a sole consumer or
  /// they are likely to be released at once.
  bool delays_deliveries() const;
  /// Adds the roles that the log must keep for the awaited nodes.
  void add_roles(Roster& roster) const;

 private:
  enum class Phase : std::uint8_t {
    resubscribing,  ///< it has reported, and its consumers are about to subscribe
    draining,       ///< it has reported, but still receives deliveries of the former leader
    absent,         ///< it keeps its messages and its place
    past_grace,     ///< its consumers only keep the queue from being deleted as unused
  };
  struct Node {
    Phase phase{Phase::absent};
    Millis since{0};
    Subscribers consumers{};
    bool may_hold_withheld{false};
    bool has_ended{false};
    std::vector<HolderId> sessions{};  ///< the first holder of each session that has ended
  };

  Millis now() const { return state_.host.steady_ms(); }
  membership::SilenceLimits limits() const;
  bool withholds() const;
  Millis silent_since(std::uint64_t member) const;
  Millis due_of(const Node& node) const;
  /// Returns false if the node is no longer awaited.
  bool advance(std::uint64_t member, Node& node);
  void set_place(Node& node, HolderId holder);
  void release_messages(Node& node, Settle how);

  Dispatcher& queue_;
  QueueState& state_;
  std::map<std::uint64_t, Node> nodes_;
  PendingPurges purges_{queue_};
  Millis reconnects_until_{0};  ///< an auto-delete queue waits for clients that lost their node
  Millis proof_until_{0};       ///< the end of a process is normally proven by then
};

}  // namespace warren::broker
