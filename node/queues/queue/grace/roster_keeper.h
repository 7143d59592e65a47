#pragma once
// Logs which nodes have clients on a replicated queue, so that the next leader knows for which
// silent nodes it must keep messages. Pure. A short-lived view of a Dispatcher.

#include "node/queues/queue/dispatcher.h"

namespace warren::broker {

/// Whether this is the single active consumer or the exclusive one.
inline bool has_sole_place(const QueueState& state, const Consumer& consumer) {
  return state.settings->single_active ? !consumer.waiting
                                       : !state.quorum && consumer.spec.exclusive;
}

/// Invariant: a node gets a message only when the durable roster says that it may hold one.
class RosterKeeper {
 public:
  explicit RosterKeeper(Dispatcher& dispatcher) : queue_(dispatcher), state_(dispatcher.state()) {}

  /// Call before deliveries to consumers.
  void enter_consumers();
  /// Call before a delivery to a basic.get.
  void enter_holder(HolderId holder);
  /// Call before a hand-over. A queue logs no roster while it has one copy, so its clients may hold
  /// messages from that time.
  void enter_all();
  /// Removes the roles that have ended. Call periodically.
  void remove_departed();

 private:
  bool is_logged() const;
  const DeliveryMarks& logged() const { return state_.ledger.marks().latest(); }
  Roster current() const;
  void replace(Roster roster);

  Dispatcher& queue_;
  QueueState& state_;
};

}  // namespace warren::broker
