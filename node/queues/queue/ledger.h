#pragma once
// The ledger of a queue: which messages there are, where their bytes are, and the log records that
// make them survive. It decides nothing: the Dispatcher tells it what came and what went.
// Owner: the queue's thread. Pure.

#include <boost/container/deque.hpp>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "base/lazy_container.h"
#include "node/queues/queue/log_codec.h"
#include "node/queues/queue/options.h"
#include "node/queues/queue/pager.h"
#include "node/queues/queue/producers.h"
#include "node/queues/queue/repeats.h"
#include "node/queues/queue/run_table.h"
#include "node/queues/queue/transfers.h"

namespace warren::broker {

struct Tally {
  std::uint64_t count{0};
  std::uint64_t bytes{0};
  void add(std::uint64_t n, std::uint64_t b) {
    count += n;
    bytes += b;
  }
  void sub(std::uint64_t n, std::uint64_t b) {
    count -= n;
    bytes -= b;
  }
};

/// What one look over the records of a publish tells.
struct Scan {
  Tally bodies;
  Tally persistent;
  std::uint32_t record_bytes{0};
  bool contiguous{true};
  bool expiration{false};  ///< any record has one
  bool priority{false};    ///< the same
  bool source{false};      ///< the same
};
Scan scan_records(const Block& block, std::span<const RecordRef> records);
/// The records, which have so many `bytes`, one behind the other in a block of their own.
BlockRef copy_records(const Block& from, std::span<const RecordRef> records, std::uint32_t bytes);

/// Where a reader stands in the runs; good for the next position after the last one read.
struct Cursor {
  std::uint64_t run_id{0};
  Position position{0};
  std::uint32_t offset{0};  ///< of the record at `position`, from the run's base
};

/// Tells a checkpoint which messages live; the Dispatcher.
class LiveSource {
 public:
  virtual ~LiveSource() = default;
  /// Appends the live positions of [first, end), in any order.
  virtual void live_in(Position first, Position end, std::vector<Range>& out) = 0;
};

/// What the records of a log say, up to the last one read. The same on every member of a group at
/// the same index.
struct Recorded {
  LogIndex index{0};
  Position next{1};
  Position watermark{0};
  bool any_expiration{false};
  bool unfinished{false};  ///< the record behind `index` is replayed in part: it comes again, in
                           ///< another turn, before the next one
  Tally tally;             ///< of what lives
  IntervalSet live;
  LazyContainer<std::map<Position, codec::Returns>> failures;
  Producers producers;
  Transfers transfers;
  std::uint64_t hint{0};  ///< run of the last record read
};

/// Two uses. The ledger of a queue in one place reads its records once, at the start. The ledger of
/// a copy reads them as long as the copy lives (`Recorded`), and while this member leads, the queue
/// is served from it too: what the queue does shows at once, what its records say when the group
/// has agreed on them (ledger_copy.cpp). Invariants: 1. a message is removed once; 2. records are
/// appended in the order of what happened;
/// 3. a run without a block is in the log or in a page; 4. log == nullptr: nothing is logged;
/// 5. a copy's logged runs are there until the records say that none of their messages lives; those
/// that are not logged go with the leader.
class Ledger {
 public:
  using Rows = std::vector<std::pair<std::string, std::optional<std::string>>>;

  Ledger(QueueLog* log, QueuePages* pages, metadata::QueueUid queue, const QueueOptions& options,
         MemoryBudget& budget, bool all_logged);
  /// Of a copy that nobody serves yet.
  Ledger(metadata::QueueUid queue, const QueueOptions& options, MemoryBudget& budget);
  ~Ledger();
  Ledger(const Ledger&) = delete;
  Ledger& operator=(const Ledger&) = delete;

  // ---- messages come
  /// Adds one run; at most Run::kMaxCount records. `deliverable` = a consumer may get them before
  /// anything else is logged. `origin`: with the last run of a batch. Returns the index to wait
  /// for, 0 = none.
  LogIndex append(const PublishBatch& batch, std::span<const RecordRef> records, const Scan& scan,
                  std::vector<std::uint8_t> levels, bool deliverable, const Origin& origin = {});
  Position next() const { return next_; }
  /// How many of these can be one run.
  std::size_t one_run(const PublishBatch& batch, std::span<const RecordRef> records) const;
  /// Will any of them be logged? Who published a batch is told with the last run for which that is
  /// so.
  bool logs_any(const PublishBatch& batch, std::span<const RecordRef> records) const;
  /// Clients may know this position from a former leader: neither this leader nor a later one gives
  /// it again.
  void skip(Position known);
  /// Answers the batch when the log is durable up to `index`; with `records`, when they may be
  /// confirmed.
  void answer_at(LogIndex index, PublishBatch& batch, std::span<const RecordRef> records = {});
  LogIndex last_index() const { return last_index_; }
  /// What is known of messages that may come again.
  Repeats& repeats() { return repeats_; }

  // ---- messages are read
  /// The run with `p` when its bytes are here, the cursor set on `p`; else asks the log for it.
  /// Requires: `p` lives.
  Run* open(Cursor& cursor, Position p);
  /// True when a delivery of `p` cannot be forgotten; else reserves that many positions, and
  /// on_durable will tell.
  bool may_deliver(const Run& run, Position p, std::uint32_t reserve);
  /// The same when nobody is told whether a message was delivered before. What has not been agreed
  /// on may be gone with this process: then another member leads without it, or the node of its
  /// publisher sends it again, and it would come as new twice. A classic queue of a node that is
  /// alone has none to wait for. Without a run: of a message that the queue refuses.
  bool may_leave(const Run& run = {}) const {
    return !committed_only_ || (!all_logged_ && log_->alone()) ||
           ((!run.logged() || run.index <= durable_) && log_->surely_leads());
  }
  Position deliverable_end(const Run& run) const {
    return needs_watermark(run) ? watermark_durable_ : run.end();
  }
  /// The body of `p` is not needed for a while: its run leaves memory if it can.
  void cool(Position p);
  /// Which bodies are in memory.
  Pager& pager() { return pager_; }
  const Pager& pager() const { return pager_; }

  // ---- messages go
  /// Removes one message. Requires: it lives.
  void remove(Position p, std::uint32_t body_bytes);
  /// Removes neighbours. Requires: they live, and are all logged or all not.
  void remove_range(Position first, Position end, std::uint64_t body_bytes);
  /// Removes neighbours inside one run. Requires: they live.
  void remove_span(std::uint64_t run_id, Position first, std::uint64_t n, std::uint64_t body_bytes);
  /// Removes everything but the ranges `stay` (ascending), which hold `logged` in logged runs. Of a
  /// copy one record says so at once, and its runs are let go of when that is replayed, a bounded
  /// number at a time; all others by discard().
  void purge(const std::vector<Range>& stay, const Tally& logged);
  /// Lets go of purged messages from `range.first` on, of `left` runs at most; gives the position
  /// where it stopped.
  Position discard(Range range, std::size_t& left);
  /// True when `p` is in the log.
  bool logged(Position p) const;

  // ---- failed deliveries (only of queues that count them)
  std::uint32_t failures(Position p) const;
  void set_failures(Position p, codec::Returns returns);
  /// What is known of each message that came back and lives.
  const std::map<Position, codec::Returns>& returned() const {
    return copy_ ? recorded_->failures : failures_;
  }

  // ---- end of turn
  /// Messages that are gone here, while a new leader would still have them.
  std::uint64_t removals_in_doubt() const;
  bool has_pending() const { return !removed_.empty() || !counted_.empty(); }
  /// What was told until now goes to the log, and soon. Gives the index to wait for; 0 = it is
  /// durable. `anyway`: there is a new record to wait for, also when nothing was told.
  LogIndex hurry(bool anyway = false);
  /// Appends the removals and returns of this turn; closes gaps; writes a checkpoint when due.
  void end_turn(LiveSource& live, std::uint64_t reader_run);
  /// Gives up bodies beyond the budget. `reader_run` = where fresh messages are delivered from.
  void trim(std::uint64_t reader_run, Pager::Keep keep = Pager::Keep::floor) {
    pager_.trim(durable_, reader_run, keep);
  }
  /// Writes a checkpoint now, if something has been logged or removed since the last one.
  void checkpoint(LiveSource& live) {
    if (last_index_ != covers_ || !dirty_.empty()) write_checkpoint(live);
  }

  // ---- the log answers
  /// See ServedQueue.
  void on_durable(LogIndex up_to);
  /// True when a run of this queue was waiting for it. Sets failed() on damage.
  bool on_read(LogIndex index, BlockRef block, const Result<void>& result);
  bool on_page_read(PageId page, BlockRef block, const Result<void>& result);
  bool failed() const { return failed_; }
  /// Answers every batch still waiting, as accepted, or as lost.
  void answer_all(bool lost = false);
  /// The queue is deleted: lets go of a bounded number of its messages. False = there are none
  /// left.
  bool forget_some();

  // ---- what the records say: restore, then replay in order; of a queue in one place then
  // recovered
  Result<void> restore(const std::vector<std::pair<std::string, std::string>>& rows);
  /// `levels` = priority levels of the queue.
  Result<void> replay(LogIndex index, std::string_view record, unsigned levels);
  /// Ends recovery and gives the live positions; those below watermark() may have been delivered.
  IntervalSet recovered();

  // ---- a copy (ledger_copy.cpp)
  const Recorded& recorded() const { return *recorded_; }
  /// What changed since the last time, as rows of a checkpoint that covers recorded().index.
  Rows changed_rows();
  /// All of it.
  std::vector<std::pair<std::string, std::string>> all_rows() const;
  /// Gives back the memory of what is empty. True: it is a copy, and what is left is the same as of
  /// a ledger that is made anew from all_rows().
  bool rest();
  /// Ascending indexes of records that hold live messages.
  /// `from_bytes`: only those whose messages take so many.
  std::vector<LogIndex> live_indexes(std::uint32_t from_bytes = 0) const;
  struct Owner {
    QueueLog& log;
    QueuePages* pages;
    const QueueOptions& options;
    MemoryBudget& budget;
    bool all_logged;  ///< also transient messages that no other member would have
  };
  /// A queue is served from here on, in the time that this takes with one message. `overruled`:
  /// somebody else's record came: the caller has to follow() at once, without another call before.
  void lead(const Owner& owner, std::function<void()> overruled);
  bool led() const { return led_; }
  bool is_copy() const { return copy_ != nullptr; }
  /// Null when nothing is logged, and for a copy that nobody serves.
  QueueLog* log() const { return log_; }
  void overrule() { std::exchange(copy_->overruled, nullptr)(); }
  /// Nobody does so any more: only what the records say stays.
  void follow();
  /// The batches that had no answer then.
  std::vector<PublishBatchRef> take_unanswered() { return std::exchange(copy_->unanswered, {}); }
  /// Gives up bodies that a former leader had, a bounded number of them. False when there are none.
  bool cool_down() { return !led_ && pager_.cool_down(); }

  Position watermark() const { return watermark_; }
  bool any_expiration() const { return any_expiration_; }
  void no_expiration() { any_expiration_ = false; }

  const QueueOptions& options() const { return *options_; }
  RunTable& runs() { return runs_; }
  const RunTable& runs() const { return runs_; }
  const Tally& logged_tally() const { return logged_; }
  std::size_t memory_bytes() const;
  void check_invariants() const;

 private:
  struct Waiting {
    LogIndex index{0};
    PublishBatchRef batch;
  };

  /// What was found in a record of this leader when it appended it: read again, each message would
  /// come from memory that nobody has looked at since.
  struct Appended {
    LogIndex index;
    std::uint64_t body_bytes;
    bool expiration;
  };

  LogIndex append_record(std::string head, std::string_view tail, BlockRef keep);
  /// A client of another node may hold a message that is not logged after this node has lost it.
  /// The watermark keeps the next leader from giving its position to another message.
  bool needs_watermark(const Run& run) const {
    return run.logged() ? !run.covered : copy_ && !log_->alone();
  }
  void raise_watermark(Position to);
  void gone(std::uint64_t run_id, Position first, std::uint64_t n, std::uint64_t body_bytes);
  void let_go(std::uint64_t run_id, Position first, std::uint64_t n);
  void note_removed(Position first, Position end, std::uint64_t body_bytes);
  void touch_chunk(LogIndex index);
  /// `live` null: what the records say.
  Rows rows_of(const std::set<std::uint64_t>& which, LiveSource* live) const;
  void add_transfers(Rows& rows);
  void write_checkpoint(LiveSource& live);
  codec::EntryRow row_of(const Run& run, LiveSource* live) const;
  /// The run belongs into a checkpoint.
  bool counts(const Run& run) const {
    return run.logged() && (copy_ ? !run.dead() && run.index <= recorded_->index : run.live != 0);
  }
  /// A copy's transient messages go into the log when others are to have them.
  bool logs_all() const { return all_logged_ || (copy_ && log_->shared()); }
  void end_unlogged();
  void flush_removed();
  void flush_counted();
  void tidy();
  void serve(const Recorded& from);
  void revive(Range range);
  Recorded& recording();
  Result<void> restore_chunk(std::string_view value);
  const Appended* appended_at(LogIndex index);
  Result<void> replay_enqueue(LogIndex index, std::string_view record, unsigned levels);
  bool replay_remove(const codec::Remove& remove);
  std::uint64_t forget_recovered(Range piece, bool purged);

  QueueLog* log_;
  const QueueOptions* options_;
  bool all_logged_;
  bool led_{false};      ///< a copy that a queue is served from
  bool committed_only_;  ///< deliver nothing that is not durable
  bool failed_{false};
  bool any_expiration_{false};
  bool removed_sorted_{true};

  RunTable runs_;
  Pager pager_;
  Position next_{1};
  std::uint64_t hint_{0};  ///< run of the last removal

  LogIndex last_index_{0};
  LogIndex awaited_{
      0};  ///< the last that was not appended lazily: a sync of it holds for all before
  LogIndex durable_{0};
  ChunkRing<Waiting, 4> waiting_;
  Position watermark_{0};  ///< as appended
  Position watermark_durable_{0};
  ChunkRing<std::pair<LogIndex, Position>, 3> watermarks_;  ///< appended, not durable

  std::vector<Range> removed_;  ///< not yet in the log
  std::uint64_t removed_bytes_{0};
  LazyContainer<std::map<Position, codec::Returns>> failures_;
  Repeats repeats_;
  codec::ReturnedMessages counted_;  ///< not yet in the log

  Tally logged_;                        ///< live messages in logged runs
  std::unique_ptr<Recorded> recorded_;  ///< of a queue in one place only while it is brought up
  LazyContainer<std::set<std::uint64_t>> dirty_;
  std::uint64_t dirty_last_{~std::uint64_t{0}};
  std::size_t log_bytes_{0};  ///< since the last checkpoint
  LogIndex covers_{0};

  struct Copy {
    const QueueOptions& options;  ///< while nobody serves it
    MemoryBudget& budget;
    std::function<void()> overruled{};
    LazyContainer<boost::container::deque<std::pair<LogIndex, std::vector<Range>>>>
        unrecorded{};  ///< removals that the group has not agreed on
    LazyContainer<boost::container::deque<Appended>> appended{};
    std::vector<PublishBatchRef> unanswered{};
    bool unlogged{false};     ///< there are runs that only the leader's queue has
    std::uint64_t purged{0};  ///< logged messages that a record on its way takes out
  };
  const std::unique_ptr<Copy> copy_;  ///< null: of a queue in one place
};

}  // namespace warren::broker
