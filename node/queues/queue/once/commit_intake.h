#pragma once
// Checks a piece of a commit at the leader of its anchor, and logs it. Pure. A short-lived view of
// a Dispatcher.

#include <span>
#include <vector>

#include "node/queues/queue/dispatcher.h"

namespace warren::broker {

class CommitIntake {
 public:
  explicit CommitIntake(Dispatcher& queue) : queue_(queue), state_(queue.state()) {}

  /// Returns the log index to wait for, or 0 if the piece is refused.
  /// Requires: the terms of the batch have a CommitPiece.
  LogIndex take(PublishBatch& batch, std::span<const RecordRef> records);
  /// Carries out the request for the deliveries of `holder`.
  void hand_over(HolderId holder, const HandOver& request);

 private:
  struct Taken {
    Held held;
    HolderId from;
    Settle how;
  };

  /// Takes the settled deliveries from their holders. If one is missing, none is taken.
  bool take_deliveries(const CommitPiece& piece, std::vector<Taken>& taken);
  codec::ReturnedMessages marks_of(const std::vector<Taken>& taken, Position parcel) const;
  LogIndex log(PublishBatch& batch, const RecordRef& record, const std::vector<Taken>& taken);

  Dispatcher& queue_;
  QueueState& state_;
};

}  // namespace warren::broker
