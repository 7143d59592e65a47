#pragma once
// Gives a node the deliveries that it reports, whenever its report arrives. Pure. An object serves
// one report, or one step of a take-over.

#include <span>
#include <vector>

#include "node/queues/queue/unready/unready_messages.h"

namespace warren::broker {

/// A claim succeeds unless another client has the message, or its death has been decided.
class Claims {
 public:
  explicit Claims(QueueState& state) : state_(state), unready_(state.unready) {}

  /// Whether the holding is a return that the queue has already carried out.
  bool is_known_return(const Holding& holding) const;
  /// Corrects the return counts of the message by those that its client has seen.
  void restore_counts(const Holding& holding);
  /// For a message that has no place yet. `is_last`: no other message is left without one.
  void grant_unplaced(const Holding& holding, bool is_last);
  /// An acknowledgement wins over a settlement that has been granted to this node before.
  void acknowledge_granted(Position p) { acknowledged_.push_back(p); }
  /// For a report that comes after the take-over. `sessions` has the first holder of each ended
  /// session of the node.
  void grant_late(const Holding& holding, std::span<const HolderId> sessions);
  /// Completes the claims. Call it once, before anything else uses the queue.
  void finish();

 private:
  bool take_from_sessions(const Holding& holding, std::span<const HolderId> sessions);
  bool is_claimable(Position p) const;
  bool take_returned(Position p);
  Held check_out(const Holding& holding, bool is_last);
  void grant(const Holding& holding, Held held, MessageState from);

  QueueState& state_;
  UnreadyMessages& unready_;
  IntervalSet taken_;  ///< still in the ready index, from which finish() removes them in one pass
  std::vector<Position> acknowledged_;
};

}  // namespace warren::broker
