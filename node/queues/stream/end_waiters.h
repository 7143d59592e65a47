#pragma once
// The readers of a stream that have asked to be told when they have been given all of its messages.
// An AMQP 1.0 link asks this to end a drain. Pure.

#include <functional>
#include <map>

#include "node/queues/queue/queue_api.h"

namespace warren::broker {

/// Each question is answered once, and a reader has at most one. Owner: the stream.
class EndWaiters {
 public:
  using Done = OnReply;
  using HasReached = std::function<bool(HolderId reader, Position end)>;

  bool empty() const { return waiters_.empty(); }
  /// `end` is the position behind the last message that the reader waits for.
  void add(HolderId reader, Position end, Done done);
  void answer(const HasReached& has_reached);
  /// Tells the readers in [first, end) that messages may remain.
  void release_range(HolderId first, HolderId end, QueueError error = QueueError::none);

 private:
  struct Waiter {
    Position end;
    Done done;
  };
  std::map<HolderId, Waiter> waiters_;
};

}  // namespace warren::broker
