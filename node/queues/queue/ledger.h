#pragma once
// The ledger of a queue: which messages exist, where their bytes are, and the log records that make
// them durable. The ledger makes no decisions; the Dispatcher tells it which messages arrive and
// leave.
// Owner: the queue's thread. Pure.

#include <boost/container/deque.hpp>
#include <functional>
#include <memory>
#include <set>
#include <span>
#include <utility>
#include <vector>

#include "base/lazy_container.h"
#include "node/queues/queue/log_codec.h"
#include "node/queues/queue/once/fingerprint_log.h"
#include "node/queues/queue/options.h"
#include "node/queues/queue/pager.h"
#include "node/queues/queue/producers.h"
#include "node/queues/queue/repeats.h"
#include "node/queues/queue/returns/return_table.h"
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

/// The result of one pass over the records of a publish.
struct Scan {
  Tally bodies;
  Tally persistent;
  std::uint32_t record_bytes{0};
  bool contiguous{true};
  bool expiration{false};  ///< any record has one
  bool priority{false};    ///< likewise
  bool source{false};      ///< likewise
  bool ranked{false};      ///< priorities count as ranked_priority() gives them
};
Scan scan_records(const Block& block, std::span<const RecordRef> records, bool ranked = false);
/// Copies the records, `bytes` in total, contiguously into a new block.
BlockRef copy_records(const Block& from, std::span<const RecordRef> records, std::uint32_t bytes);

/// A reader's place in the runs, which makes reading the next position cheap.
struct Cursor {
  std::uint64_t run_id{0};
  Position position{0};
  std::uint32_t offset{0};  ///< of the record at `position`, from the run's base
};

/// Tells a checkpoint which messages are live. Implemented by the Dispatcher.
class LiveSource {
 public:
  virtual ~LiveSource() = default;
  /// Appends the live positions of [first, end), in any order.
  virtual void live_in(Position first, Position end, std::vector<Range>& out) = 0;
};

/// The state that results from the log records read so far. It is the same on every member of a
/// group at the same index.
struct Recorded {
  LogIndex index{0};
  Position next{1};
  DeliveryMarks marks;
  bool any_expiration{false};
  /// The record after `index` is partly replayed; it is applied again in a later turn, before the
  /// next record.
  bool unfinished{false};
  Tally tally;  ///< of the live messages
  IntervalSet live;
  ReturnTable failures;
  MemoryAccount* route_account{nullptr};  ///< for `failures`
  IntervalSet parcels;  ///< the live positions that are no messages of this queue
  Producers producers;
  Transfers transfers;
  ReceivedTransfers received;
  FingerprintLog fingerprints;
  std::uint64_t hint{0};  ///< run of the last record read

  /// For the rows that are independent of the runs. Errors: corruption, unsupported.
  Result<void> restore_row(std::string_view key, std::string_view value);
  /// Takes all of an annex but its marks.
  void note(const codec::RecordAnnex& annex);
  void set_returns(Range range, const codec::Returns& returns) {
    failures.set(range, returns, route_account);
    if (returns.is_parcel() && !parcels.contains(range.first)) parcels.insert(range.first, range.end);
  }
};

/// Adds the rows of the state that detects repeated transfers, if they have changed. Either may be null.
void add_changed_rows(Transfers* transfers, ReceivedTransfers* received,
                      std::vector<std::pair<std::string, std::optional<std::string>>>& rows);

/// A ledger has two uses. For a queue on a single node, it reads its records once, at startup. For
/// a replica, it keeps applying committed records (`Recorded`), and while this member leads, the
/// queue is also served from it. The queue's changes then show at once, and in `Recorded` when they
/// are committed (ledger_copy.cpp).
/// Invariants: 1. a message is removed once; 2. records are appended in the order of events;
/// 3. a run without a block is in the log or in a page; 4. log == nullptr: nothing is logged;
/// 5. a replica's logged runs stay until the records say that none of their messages is live;
/// unlogged runs end with the leadership, unless a BacklogLogger has logged them.
class Ledger {
 public:
  using Rows = std::vector<std::pair<std::string, std::optional<std::string>>>;

  static constexpr Position kNeedsNoWatermark = ~Position{0};

  Ledger(QueueLog* log, QueuePages* pages, metadata::QueueUid queue, const QueueOptions& options,
         MemoryBudget& budget, bool all_logged);
  /// Creates the ledger of a replica that is not served yet.
  Ledger(metadata::QueueUid queue, const QueueOptions& options, MemoryBudget& budget);
  ~Ledger();
  Ledger(const Ledger&) = delete;
  Ledger& operator=(const Ledger&) = delete;

  // ---- adding messages
  /// Adds one run of at most Run::kMaxCount records. A consumer may get the first `deliverable` of
  /// them before anything else is logged. `origin` is given with the last run of a batch. Returns
  /// the index to wait for; 0 = none. The run of a load is always logged, with its `counts`.
  /// A logged run stores `keys` (see RunExtra) and `annex`.
  LogIndex append(const PublishBatch& batch, std::span<const RecordRef> records, const Scan& scan,
                  std::vector<std::uint8_t> levels, std::uint64_t deliverable,
                  const Origin& origin = {}, const codec::ReturnedMessages& counts = {}, std::string_view keys = {},
                  const codec::RecordAnnex* annex = nullptr);
  Position next() const { return next_; }
  /// Whether the batch's transient messages stay out of the log. Without a copy they may be logged,
  /// because they are dropped when the log is read again.
  bool skips_transient(const PublishBatch& batch) const { return copy_ && !logs_all_of(batch); }
  /// Ensures that no leader reuses this position, which clients may know from a former leader.
  void skip(Position known);
  /// Answers the batch when the log is durable up to `index`; with `records`, when they may be
  /// confirmed.
  void answer_at(LogIndex index, PublishBatch& batch, std::span<const RecordRef> records = {});
  LogIndex last_index() const { return last_index_; }
  LogIndex durable() const { return durable_; }
  /// The state that detects duplicates.
  Repeats& repeats() { return repeats_; }

  // ---- reading messages
  /// Returns the run that contains `p` and sets the cursor on `p`. If the run's bytes are not in
  /// memory, requests them and returns null.
  /// Requires: `p` is live.
  Run* open(Cursor& cursor, Position p);
  /// The position below which the delivery of the run's messages with this priority level would be
  /// remembered after a crash. It may rise with on_durable, and is kNeedsNoWatermark for some runs.
  Position deliverable_end(const Run& run, unsigned level) const;
  /// Whether a message may leave, provided that it needs no redelivered flag. An uncommitted
  /// message may be lost with this process; another member would then lead without it, or the
  /// publisher's node would resend it, and it would leave twice as a new message. A classic queue
  /// on a single node need not wait. Omit `run` for a message that the queue refuses.
  bool may_leave(const Run& run = {}) const {
    return !committed_only_ || (!all_logged_ && log_->alone()) ||
           ((!run.logged() || run.index <= durable_) && log_->surely_leads());
  }
  /// Evicts the run of `p` from memory if possible, because its body is not needed soon.
  void cool(Position p);
  /// Which bodies are in memory.
  Pager& pager() { return pager_; }
  const Pager& pager() const { return pager_; }

  // ---- watermarks (delivery/README.md)
  const AppendedMarks& marks() const { return marks_; }
  /// Requires: is_copy(), unless only DeliveryMarks::all rises.
  void replace_marks(const DeliveryMarks& marks);

  // ---- removing messages
  /// Removes consecutive messages. Requires: they are live, and either all or none are logged.
  void remove_range(Position first, Position end, std::uint64_t body_bytes);
  /// Removes consecutive messages of one run. Requires: they are live.
  void remove_span(std::uint64_t run_id, Position first, std::uint64_t n, std::uint64_t body_bytes);
  /// Removes everything except the ranges `stay` (ascending), whose logged messages add up to
  /// `logged`. A replica appends one record at once, and releases its runs in bounded steps when
  /// that record is applied. All other runs are released by discard().
  void purge(const std::vector<Range>& stay, const Tally& logged,
             const codec::PurgeReceipt& receipt);
  /// Releases purged messages from `range.first` on, in at most `left` runs. Returns the position
  /// where it stopped.
  Position discard(Range range, std::size_t& left);
  /// True when `p` is in the log.
  bool logged(Position p) const;

  // ---- failed deliveries (only of queues that count them)
  codec::Returns failures(Position p) const;
  /// Without `returns.headers`, the message keeps those that it has. It gets its first ones only
  /// while fewer than codec::kReturnedWithHeadersMax messages of the queue have come back. Without `returns.route`, it keeps its route.
  void set_failures(Position p, codec::Returns returns);
  /// The return counts of the live messages that have been requeued.
  const ReturnTable& returned() const { return copy_ ? recorded_->failures : failures_; }

  // ---- end of turn
  /// The number of messages that are removed here but that a new leader would still have.
  std::uint64_t removals_in_doubt() const;
  bool has_pending() const { return !removed_.empty() || !counted_.empty(); }
  /// Appends all pending changes to the log without delay. Returns the index to wait for, or 0 if
  /// they are durable. With `anyway`, a record is appended even if nothing is pending.
  LogIndex hurry(bool anyway = false);
  /// Appends the removals and returns of this turn; closes gaps; writes a checkpoint when due.
  void end_turn(LiveSource& live, std::uint64_t reader_run);
  /// Evicts bodies beyond the budget. `reader_run` is the run from which fresh messages are
  /// delivered.
  void trim(std::uint64_t reader_run, Pager::Keep keep = Pager::Keep::floor) {
    pager_.trim(durable_, reader_run, keep);
  }
  /// Writes a checkpoint now, if something has been logged or removed since the last one.
  void checkpoint(LiveSource& live) {
    if (last_index_ != covers_ || !dirty_.empty()) write_checkpoint(live);
  }

  // ---- callbacks of the log
  /// See ServedQueue.
  void on_durable(LogIndex up_to);
  /// Returns true if a run was waiting for this read. Sets failed() if the data is damaged.
  bool on_read(LogIndex index, SplitBytes record, const Result<void>& result);
  bool on_page_read(PageId page, BlockRef block, const Result<void>& result);
  bool failed() const { return failed_; }
  /// Answers every batch still waiting, as accepted, or as lost.
  void answer_all(bool lost = false);
  /// Releases a deleted queue's messages within the budget. Returns false when none are left.
  bool forget_some(TurnBudget& budget);

  // ---- recovery: restore(), then replay() in order, then recovered() unless this is a replica
  Result<void> restore(const std::vector<std::pair<std::string, std::string>>& rows);
  /// `levels` = priority levels of the queue.
  /// With `messages`, `record` is only the head of the enqueue record that they belong to.
  /// `omitted`: as in AbridgedRecord. With a `budget`, a long record may stay unfinished.
  Result<void> replay(LogIndex index, std::string_view record, unsigned levels,
                      std::string_view messages = {}, std::uint64_t omitted = 0, TurnBudget* budget = nullptr);
  /// Ends recovery and gives the live positions; those below marks() may have been delivered.
  IntervalSet recovered();

  // ---- a copy (ledger_copy.cpp)
  const Recorded& recorded() const { return *recorded_; }
  /// The rows that changed since the previous call, for a checkpoint at recorded().index.
  Rows changed_rows();
  /// All rows of a checkpoint.
  std::vector<std::pair<std::string, std::string>> all_rows() const;
  /// Frees the memory of empty containers. Returns true if this is a replica's ledger that
  /// all_rows() could recreate exactly.
  bool rest();
  /// The ascending indexes of records with live messages. `from_bytes` selects only records whose
  /// messages have at least that size.
  std::vector<LogIndex> live_indexes(std::uint32_t from_bytes = 0) const;
  struct Owner {
    QueueLog& log;
    QueuePages* pages;
    const QueueOptions& options;
    MemoryBudget& budget;
    bool all_logged;  ///< log transient messages even without other members
  };
  /// Starts serving a queue from this ledger, in constant time. `overruled` is called when a record
  /// from another leader arrives; the caller must then call follow() before anything else.
  void lead(const Owner& owner, std::function<void()> overruled);
  bool led() const { return led_; }
  bool is_copy() const { return copy_ != nullptr; }
  /// Null when nothing is logged, and for a copy that nobody serves.
  QueueLog* log() const { return log_; }
  void overrule() { std::exchange(copy_->overruled, nullptr)(); }
  /// Stops serving the queue. Only the state of the committed records remains.
  void follow();
  /// Lets the next leader recognise the publishes whose transient messages had no record.
  void log_unlogged_origins();
  /// Returns the batches that were unanswered when follow() was called.
  std::vector<PublishBatchRef> take_unanswered() { return std::exchange(copy_->unanswered, {}); }
  /// Frees a bounded number of the bodies that were cached while leading. Returns false if there
  /// are none.
  bool cool_down() { return !led_ && pager_.cool_down(); }

  bool any_expiration() const { return any_expiration_; }
  void no_expiration() { any_expiration_ = false; }

  const QueueOptions& options() const { return *options_; }
  RunTable& runs() { return runs_; }
  const RunTable& runs() const { return runs_; }
  const Tally& logged_tally() const { return logged_; }
  std::size_t memory_bytes() const;
  void check_invariants() const;

 private:
  friend class QueueLoader;  // these two are in node/queues/contents
  friend class ServedContents;
  friend class BacklogLogger;
  friend class Redefinition;

  struct Waiting {
    LogIndex index{0};
    PublishBatchRef batch;
  };

  /// A summary of a record that this leader appended. It saves scanning the messages again at
  /// commit, when they are no longer in the CPU cache.
  struct Appended {
    LogIndex index;
    std::uint64_t body_bytes;
    bool expiration;
  };

  LogIndex append_record(std::string head, std::string_view tail, BlockRef keep);
  /// Logs a run that was added without a record. `records` are all of its messages, and `live` are
  /// those that are still in the queue. Requires: the run has a block, and no page.
  LogIndex append_backlog(std::uint64_t run_id, std::span<const RecordRef> records,
                          std::vector<Range> live, std::uint64_t body_bytes, Position watermark, std::string_view keys);
  /// A client of another node may hold a message that is not logged after this node has lost it.
  /// The watermark keeps the next leader from giving its position to another message.
  bool needs_watermark(const Run& run) const { return run.logged() || (copy_ && !log_->alone()); }
  void gone(std::uint64_t run_id, Position first, std::uint64_t n, std::uint64_t body_bytes);
  void let_go(std::uint64_t run_id, Position first, std::uint64_t n);
  void note_removed(Position first, Position end, std::uint64_t body_bytes);
  void touch_chunk(LogIndex index);
  /// If `live` is null, the rows come from the committed state.
  Rows rows_of(const std::set<std::uint64_t>& which, LiveSource* live) const;
  void write_checkpoint(LiveSource& live);
  codec::EntryRow row_of(const Run& run, LiveSource* live) const;
  /// Whether the run belongs in a checkpoint.
  bool counts(const Run& run) const {
    return run.logged() && (copy_ ? !run.dead() && run.index <= recorded_->index : run.live != 0);
  }
  /// A replica logs transient messages too when other members are to have them.
  bool logs_all() const { return all_logged_ || (copy_ && log_->shared()); }
  bool logs_all_of(const PublishBatch& batch) const;
  void drop_unrecorded_runs();
  void flush_removed();
  void flush_counted();
  void tidy();
  void serve(const Recorded& from);
  void revive(Range range);
  Recorded& recording();
  Result<void> restore_chunk(std::string_view value);
  const Appended* appended_at(LogIndex index);
  Result<void> replay_enqueue(LogIndex index, std::string_view record, unsigned levels,
                              std::string_view messages, std::uint64_t omitted);
  void replay_returns(const codec::ReturnedMessages& runs);
  bool replay_remove(const codec::Remove& remove, TurnBudget& budget);
  std::uint64_t forget_recovered(Range piece, bool purged);

  QueueLog* log_;
  const QueueOptions* options_;
  bool all_logged_;
  bool led_{false};      ///< a queue is being served from this replica
  bool committed_only_;  ///< deliver nothing that is not durable
  bool failed_{false};
  bool any_expiration_{false};
  bool removed_sorted_{true};

  RunTable runs_;
  Pager pager_;
  Position next_{1};
  std::uint64_t hint_{0};  ///< run of the last removal

  LogIndex last_index_{0};
  LogIndex awaited_{0};  ///< the last record not appended lazily; its sync covers all earlier ones
  LogIndex durable_{0};
  ChunkRing<Waiting, 4> waiting_;
  AppendedMarks marks_;

  std::vector<Range> removed_;  ///< not yet in the log
  std::uint64_t removed_bytes_{0};
  ReturnTable failures_;
  Repeats repeats_;
  ReturnTable counted_;  ///< not yet in the log

  Tally logged_;                        ///< live messages in logged runs
  std::unique_ptr<Recorded> recorded_;  ///< for an unreplicated queue, only during recovery
  LazyContainer<std::set<std::uint64_t>> dirty_;
  std::uint64_t dirty_last_{~std::uint64_t{0}};
  std::size_t log_bytes_{0};  ///< since the last checkpoint
  LogIndex covers_{0};

  struct Copy {
    const QueueOptions& options;  ///< used while the replica is not served
    MemoryBudget& budget;
    std::function<void()> overruled{};
    LazyContainer<boost::container::deque<std::pair<LogIndex, std::vector<Range>>>>
        unrecorded{};  ///< removals that are not committed yet
    LazyContainer<boost::container::deque<Appended>> appended{};
    std::vector<PublishBatchRef> unanswered{};
    bool unlogged{false};  ///< this leader has added runs without a record
    bool has_unlogged_origins{false};  ///< the log does not know who has published those
    std::uint64_t purged{0};  ///< logged messages that an uncommitted purge removes
  };
  const std::unique_ptr<Copy> copy_;  ///< null for an unreplicated queue
};

}  // namespace warren::broker
