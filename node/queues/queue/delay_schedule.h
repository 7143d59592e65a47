#pragma once
// The messages in the queue of an exchange that holds them back. They leave in the order in which
// they are due. Owned by the queue's Enqueuer.

#include <boost/container/deque.hpp>
#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "base/memory/memory_account.h"
#include "node/queues/queue/backlog_reader.h"
#include "node/queues/queue/dead_letter_sender.h"
#include "node/queues/queue/deduplicator.h"
#include "node/queues/queue/delays/delay_index.h"
#include "node/queues/queue/delays/due_bodies.h"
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
  void dispose(Remains& remains) {
    remains.take(expiry_);
    remains.take(by_expiry_);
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
  /// All targets have the message.
  void on_arrival(Position p, Millis due_ms);
  /// The steady time at which a pump has work again, or kNeverDue.
  Millis next_due(Millis now) const;
  std::size_t memory_bytes() const;
  /// Brings the node's account up to date.
  void charge_memory();
  void dispose(Remains& remains);

  // ---- for a DelayedSearch; each place and position must be in the index
  const DelayIndex& index() const { return index_; }
  /// Whether the index has every message, and no other member can be the leader.
  bool is_current() const { return reader_.done() && state_.ledger.may_leave(); }
  bool is_damaged() const { return state_.ledger.failed(); }
  /// The message, until the next call. If it is not in memory, it is read for a later attempt.
  std::optional<MessageView> open(Position p);
  void read_ahead(Position p) {
    if (!bodies_.contains(p)) state_.ledger.open(state_.side, p);
  }
  /// Removes the message. Returns false if it stays, because a leader may have sent it.
  bool cancel(DelayPlace place);
  /// Lets the message leave before its time. Returns false if it is due anyway.
  bool release(DelayPlace place);

 private:
  /// They have the messages in the stage `routing`.
  TargetLines& lines() const { return state_.outbox().lines(TransferKind::due); }
  std::size_t under_way() const { return state_.outbox().under_way(TransferKind::due); }
  std::optional<Position> take_next_due();
  void move_to(DelayStage stage, DelayPlace place);
  void decide_ahead();
  bool send_next();
  bool send_due(Position p);
  void remember(const MessageView& m);
  void log_remembered();
  bool has_too_many_keys() const;
  bool has_stale_key() const;
  void forget(Position p);

  QueueState& state_;
  DeadLetterSender& sender_;
  BacklogReader& reader_;
  Deduplicator& deduplicator_;
  DelayIndex index_;
  Position inherited_end_{0};  ///< a former leader may have had the messages below it
  /// The wall time at which this node took over, from another leader or from a primary cluster.
  const Millis inherited_at_ms_{state_.host.wall_ms()};
  /// The next messages to send, in order; bodies are being read.
  boost::container::deque<Position> due_;
  std::size_t decided_{0};  ///< the first messages of `due_` that need no decision any more
  DueBodies bodies_{state_};
  RememberedKeys remembered_;
  MemoryCharge charge_;
  std::vector<std::string> to_remember_;  ///< the records of this turn's keys
};

}  // namespace warren::broker
