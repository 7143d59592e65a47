#pragma once
// Takes published messages into a queue: leaves out duplicates, asks the length limits, and appends
// the rest to the ledger. Owned by the queue's Dispatcher.

#include <memory>
#include <span>
#include <vector>

#include "node/queues/queue/backlog_reader.h"
#include "node/queues/queue/consumers.h"
#include "node/queues/queue/deduplicator.h"
#include "node/queues/queue/delay_schedule.h"
#include "node/queues/queue/departures.h"
#include "node/queues/queue/queue_state.h"

namespace warren::broker {

class Enqueuer {
 public:
  Enqueuer(QueueState& state, Departures& departures, DeadLetterSender& dead_letters);

  /// Takes the records that the limits admit, and rejects the others in the batch. Returns the log
  /// index to wait for, 0 = none. `awaited`: a consumer or a basic.get waits for a message.
  LogIndex publish(PublishBatch& batch, std::span<const RecordRef> records,
                   const Consumers& consumers, bool awaited);
  /// Whether the records come from an exchange whose previous message this queue has refused.
  bool would_overtake(const PublishBatch& batch, std::span<const RecordRef> records);
  void note_refusal(const PublishBatch& batch, std::span<const RecordRef> records);
  /// True when it is not known yet whether these records are duplicates. They are kept until
  /// take_held_up() returns them.
  bool holds_up(PublishBatch& batch, std::span<const RecordRef> records);
  /// Returns nothing while keys are still being read, unless `all` is set.
  std::vector<HeldUpPublish> take_held_up(bool all);

  /// A delaying queue that is no longer passive begins to read its due times.
  void settings_changed(DeadLetterSender& dead_letters);
  /// The queue has messages from a log: their due times and keys have to be read.
  void begin_reading();
  /// Reads a bounded number of them, and keeps the deduplication window up. Returns true when all
  /// are known.
  bool read_backlog(LiveSource& source) { return !indexes_ || read_some(source); }
  /// Null unless the queue has a deduplication window.
  const RecentPublishes* window() const {
    return indexes_ ? indexes_->deduplicator.window_if_any() : nullptr;
  }
  /// Null unless the queue belongs to an exchange that holds messages back.
  DelaySchedule* delayed() const { return indexes_ ? indexes_->delayed.get() : nullptr; }

 private:
  friend class QueueLoader;  // node/queues/contents

  /// The parts that only a queue which delays or deduplicates has.
  struct Indexes {
    explicit Indexes(QueueState& state) : reader(state), deduplicator(state) {}
    BacklogReader reader;
    Deduplicator deduplicator;
    std::unique_ptr<DelaySchedule> delayed;
    bool has_keys{false};  ///< the reader has been told to read them
  };

  bool is_ready();
  void make_indexes(DeadLetterSender& dead_letters);
  std::vector<RecordRef> admit(PublishBatch& batch, std::span<const RecordRef> records,
                               const Consumers& consumers, RestoreMark mark,
                               std::vector<RecordRef>& dying);
  codec::RecordAnnex annex_for(const PublishBatch& batch, std::span<const RecordRef> records);
  /// The records behind the first `admitted` ones are refused, and become dead letters.
  LogIndex append(PublishBatch& batch, std::span<const RecordRef> records, std::size_t admitted,
                  const Consumers& consumers, RestoreMark mark);
  bool came_again(const PublishBatch& batch, std::span<const RecordRef> records) const;
  LogIndex as_safe_as_all();
  void note(const MessageView& m, Position p);
  void note_run(const PublishBatch& batch, std::span<const RecordRef> records, Position first);
  bool read_some(LiveSource& source);

  QueueState& state_;
  Departures& departures_;
  std::unique_ptr<Indexes> indexes_;
};

}  // namespace warren::broker
