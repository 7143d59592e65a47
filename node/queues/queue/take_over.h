#pragma once
// Puts the messages of a log in their places: after a start, or when this member becomes the
// leader.

#include <cstddef>
#include <map>
#include <utility>
#include <vector>

#include "node/queues/queue/grace/claims.h"

namespace warren::broker {

/// Messages that were requeued to the back: the end of each stretch, by its Returns::before and its
/// first position.
using RequeuedStretches = std::map<std::pair<Position, Position>, Position>;

/// Makes the live messages of a recovered log ready, except those that still wait for a retry.
void restore_messages(QueueState& state, const IntervalSet& live);

/// Does the same for a copy's ledger, in bounded steps, while clients hold some of the messages.
/// Owned by the Queue until the last step.
class TakeOver {
 public:
  TakeOver(std::vector<Holding> holdings, NodeReports reports)
      : holdings_(std::move(holdings)), reports_(std::move(reports)) {}

  const NodeReports& reports() const { return reports_; }
  /// Withholds the unclaimed messages that may have been delivered. Call before the first step.
  void withhold_unclaimed() { withholds_ = true; }
  bool begun() const { return begun_; }
  /// Returns true when every message has its place.
  bool step(QueueState& state);
  /// The holders in [first, end) are gone.
  void forget(HolderId first, HolderId end);

 private:
  /// These three return the number of steps that they have taken, which is at most `most`.
  std::size_t grant_claims(QueueState& state, std::size_t most);
  std::size_t place_returned(QueueState& state, std::size_t most);
  std::size_t place_others(QueueState& state, std::size_t most);
  void hold_again(QueueState& state, Claims& claims, const Holding& holding);

  std::vector<Holding> holdings_;
  NodeReports reports_;
  std::vector<Holding> returns_;  ///< they yield to all other holdings
  RequeuedStretches at_back_;
  bool begun_{false};
  bool withholds_{false};
  std::size_t looked_at_{0};  ///< of the holdings
  IntervalSet not_ready_;     ///< held, dying, or waiting for a retry
  Position returned_{0};      ///< the returned messages up to here have their places
  Position next_{0};          ///< from here on nothing is ready yet
};

/// Makes the withheld messages ready, in the places that a take-over would have given them.
void release_withheld(QueueState& state);

}  // namespace warren::broker
