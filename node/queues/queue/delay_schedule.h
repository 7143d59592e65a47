#pragma once
// The messages in the queue of an exchange that holds them back. They leave in the order in which
// they are due. Owned by the queue's Enqueuer.

#include <boost/container/deque.hpp>
#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "node/queues/queue/backlog_reader.h"
#include "node/queues/queue/dead_letter_sender.h"
#include "node/queues/queue/deduplicator.h"
#include "node/queues/queue/due_index.h"
#include "node/queues/queue/queue_state.h"

namespace warren::broker {

/// The deduplication keys that an exchange remembers after their messages have left. Each key is a
/// message without a body in the exchange's queue.
/// Orders the keys by age and by expiry time. A key that is removed leaves nothing behind, so the
/// memory depends on the size of the cache alone.
class RememberedKeys {
 public:
  bool empty() const { return expiry_.empty(); }
  std::size_t size() const { return expiry_.size(); }
  /// `expires_at` is a wall time.
  void add(Position p, Millis expires_at) {
    if (expiry_.emplace(p, expires_at).second) by_expiry_.insert({expires_at, p});
  }
  /// Requires: the key is here.
  void remove(Position p) {
    by_expiry_.erase({expiry_.at(p), p});
    expiry_.erase(p);
  }
  /// Both require: !empty().
  Position oldest() const { return expiry_.begin()->first; }
  const DueIndex::Entry& first_to_expire() const { return *by_expiry_.begin(); }
  std::size_t memory_bytes() const {
    return size() * 2 * (sizeof(DueIndex::Entry) + 4 * sizeof(void*));
  }

 private:
  std::map<Position, Millis> expiry_;
  std::set<DueIndex::Entry> by_expiry_;
};

/// A due message leaves as a dead letter that is kept until its target queues have it.
class DelaySchedule {
 public:
  DelaySchedule(QueueState& state, DeadLetterSender& sender, BacklogReader& reader,
                Deduplicator& deduplicator)
      : state_(state), sender_(sender), reader_(reader), deduplicator_(deduplicator) {}

  /// Records the due time of a message in the queue.
  void note(const MessageView& m, Position p);
  /// Asks for a pump, which sets the timer, if a message from `first` on is the next one due.
  void added_from(Position first);
  /// Sends a bounded number of due messages, and forgets expired keys.
  /// Requires: every message of the queue has been noted.
  void pump();
  /// A target queue has refused the message: it is due again after `wait`.
  void retry(Position p, Millis wait) { index_.push({state_.host.wall_ms() + wait, p}); }
  /// The steady time at which a pump has work again, or kNeverDue.
  Millis next_due(Millis now) const;
  std::size_t memory_bytes() const {
    return sizeof *this + index_.memory_bytes() + remembered_.memory_bytes();
  }

 private:
  bool send_due(Position p);
  void remember(const MessageView& m);
  void log_remembered();
  void forget(Position p);

  QueueState& state_;
  DeadLetterSender& sender_;
  BacklogReader& reader_;
  Deduplicator& deduplicator_;
  DueIndex index_;
  /// Taken from the index, in order; bodies are being read.
  boost::container::deque<Position> due_;
  RememberedKeys remembered_;
  std::vector<std::string> to_remember_;  ///< the records of this turn's keys
};

}  // namespace warren::broker
