#pragma once
// Numbers the decisions of a queue's leader to pass messages on to other queues. Owned by the
// queue's Outbox.

#include <cstdint>
#include <map>

#include "node/queues/queue/interval_set.h"
#include "node/queues/queue/ledger.h"

namespace warren::broker {

/// A number is *open* from its decision until the removal of its message is committed.
/// Invariant: every transfer that some leader may still send is open.
class TransferNumbers {
 public:
  TransferNumbers(metadata::QueueUid queue, Ledger& ledger, Millis wall_ms);

  /// Returns a new number. The caller logs it.
  TransferId decide();
  /// Returns the number of the message at `p`. A message without one gets one, which is logged
  /// together with `returns`.
  TransferId decide(Position p, codec::Returns returns);
  /// A former leader has logged these messages with their numbers.
  void inherit(const codec::ReturnedRun& run);
  bool is_committed(Position p, TransferId id) const;
  bool is_open(TransferId id) const {
    const auto found = open_.find(id.tenure);
    return found != open_.end() && found->second.contains(id.number);
  }
  /// Call when the message is removed.
  void finish(TransferId id) { unlogged_[id.tenure].insert(id.number, id.number + 1); }
  /// Call after the ledger has appended the removals of a turn.
  void end_turn();
  /// The head of a transfer of this tenure, without its numbers.
  Transfer describe(std::uint64_t tenure) const;
  /// The transfer of a parcel. Unless `messages` is 0, each of them gets a number of its own, so
  /// that a target can take some of them.
  Transfer describe(TransferId parcel, std::uint32_t messages) const;

 private:
  using ByTenure = std::map<std::uint64_t, IntervalSet>;

  const metadata::QueueUid queue_;
  Ledger& ledger_;
  TransferId last_;
  ByTenure open_;
  ByTenure unlogged_, uncommitted_;  ///< open numbers whose messages have been removed
  LogIndex committed_at_{0};         ///< for `uncommitted_`
};

}  // namespace warren::broker
