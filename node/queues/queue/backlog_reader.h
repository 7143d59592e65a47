#pragma once
// Reads the messages that a queue had before a start, or before this member became its leader.
// Their due times and deduplication keys are in no checkpoint. Owned by the queue's Enqueuer.

#include <boost/container/deque.hpp>
#include <functional>

#include "node/queues/queue/queue_state.h"

namespace warren::broker {

class BacklogReader {
 public:
  using Note = std::function<void(const MessageView&, Position)>;

  explicit BacklogReader(QueueState& state) : state_(state) {}

  /// Marks every message that the queue has as unread.
  void begin();
  bool done() const { return unread_.end == 0; }
  /// Calls `note` for a bounded number of unread messages. Returns done().
  bool read(LiveSource& source, const Note& note);
  /// Returns the run with `p` if its bytes are in memory, with the side cursor on `p`. The run that
  /// was opened longest ago leaves memory for it.
  const Run* open(Position p);

 private:
  QueueState& state_;
  Range unread_;
  boost::container::deque<Position> loaded_;  ///< one position of each run that was opened lately
};

}  // namespace warren::broker
