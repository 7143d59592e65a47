#pragma once
// One queue. It combines a Ledger, which records the messages, and a Dispatcher, which delivers
// them, behind the interface that channels use. Owner: the queue's thread. Pure: the host provides
// time and turns.

#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cluster/metadata/shared_queue_def.h"
#include "node/queues/queue/browser.h"
#include "node/queues/queue/dispatcher.h"
#include "node/queues/queue/ledger.h"
#include "node/queues/queue/options.h"
#include "node/queues/queue/queue_api.h"
#include "node/queues/queue/served_queue.h"

namespace warren::broker {

/// Order: construct the queue. With a log, call restore() if there is a checkpoint, replay() for
/// each later record, and recovered(). With a replica's ledger, call take_over() until it is done.
/// Any call is then allowed. After on_deleted(), every call does nothing and answers at once.
class Queue final : public ServedQueue {
 public:
  /// `log` nullptr = transient. `host`, `log`, `budget` and `options` outlive the queue.
  Queue(metadata::SharedQueueDef def, QueueSettings settings, QueueHost& host, QueueLog* log,
        MemoryBudget& budget, const QueueOptions& options);
  /// Creates a replicated queue on its leader, served from the ledger of the local replica.
  Queue(metadata::SharedQueueDef def, QueueSettings settings, QueueHost& host, QueueLog& log,
        std::shared_ptr<Ledger> copy, MemoryBudget& budget, const QueueOptions& options);
  ~Queue() override;

  const metadata::QueueDef& def() const override { return *def_; }
  const QueueSettings& settings() const { return *settings_; }
  void publish(PublishBatch& batch, std::span<const RecordRef> records) override;
  using ServedQueue::subscribe, ServedQueue::unsubscribe, ServedQueue::take_over;
  QueueError subscribe(ConsumerSpec spec, ConsumerSink& sink) override;
  void unsubscribe(HolderId holder) override;
  void resume(HolderId holder) override;
  void get(HolderId holder, bool no_ack, std::function<void(const GetResult&)> done) override;
  void settle(HolderId holder, std::span<const Position> positions, Settle how, std::string_view headers = {}) override;
  void release_range(HolderId first, HolderId end) override;
  void purge(const PendingRequest& request, std::function<void(Asked<std::uint64_t> removed)> done) override;
  void ask_settled(std::function<void(Asked<bool>)> done) override;
  QueueDepth depth() const override;
  Peeked look(Position from, const std::function<void(const Delivery&)>& show) override;
  /// Gives access to individual messages for the rest of this turn.
  Browser browser();
  /// A position above that of every message so far.
  Position next_position() const { return ledger_.next(); }
  QueueStats stats() const override;
  std::vector<ConsumerInfo> consumers_after(std::uint64_t& cursor, std::size_t most) const override;
  /// Null while there are consumers, or when none has left since this member serves the queue.
  const FormerConsumer* former_consumer() const { return dispatcher_.consumers().former(); }
  /// The number of messages that are kept until the dead letter targets have them.
  std::uint64_t dead_letters() const { return dispatcher_.unready().count<MessageState::dying>(); }
  bool looked_at() override {
    changed_ = false;
    return true;
  }
  void touched() override;
  void set_paused(bool paused) override;

  // ---- called by the host
  /// Expires, delivers and drops messages, and appends the removals to the log.
  void pump() override;
  void on_timer() override;
  void on_durable(LogIndex up_to) override;
  void on_read(LogIndex index, SplitBytes record, Result<void> result) override;
  /// Answers QueuePages::read.
  void on_page_read(PageId page, BlockRef block, Result<void> result);
  /// Answers QueuePages::write, in order, even for a deleted queue. After a failure the bytes stay
  /// in memory.
  void on_page_written(PageId page, bool success);
  void trim() override;
  /// Answers send_parcel, dead_letter_kept and dead_letter_awaited. Either all targets have the
  /// message, or it must be sent again.
  void on_dead_letter(Position position, bool accepted);
  /// max_priority and single_active are fixed with the queue.
  void apply_settings(QueueSettings settings) override;
  bool life_is_over() const override {
    update_settings();
    return !has_failed() && !(take_over_ && settings_->is_remainder) && dispatcher_.lifetime().is_over();
  }
  void close() override { closed_ = true; }
  void on_deleted() override;
  void on_deposed() override;
  bool forget_some() override {
    return over() && (!ledger_.is_copy() || has_failed()) && ledger_.forget_some(host_.turn_budget());
  }
  bool had_its_turn() const override { return dispatcher_.state().had_its_turn; }
  /// Writes a checkpoint now, if anything changed since the last (orderly shutdown: the next start
  /// replays nothing).
  void checkpoint();

  // ---- recovery, before any other call
  /// Requires: rows of one checkpoint, all of them, in any order. Errors: corruption, unsupported.
  Result<void> restore(const std::vector<std::pair<std::string, std::string>>& rows);
  /// One record, in order of index; those that the checkpoint covers are ignored. The block is not
  /// kept: bodies are read again when they are needed. Errors: corruption, unsupported.
  Result<void> replay(LogIndex index, std::string_view record, const BlockRef& block);
  void recovered();
  /// Takes over from the replica's ledger.
  bool take_over(std::vector<Holding> holdings, NodeReports reports) override;
  void expect_from(std::uint64_t member, std::uint64_t incarnation, std::uint64_t first) override;

  /// Aborts when an invariant of the queue does not hold.
  void check_invariants() const;

 private:
  friend class QueueLoader;  // these two are in node/queues/contents
  friend class ServedContents;
  friend class Redefinition;
  friend bool awaits_dead_letters(ServedQueue& served);
  friend TargetLines* target_lines_of(Queue& queue);
  friend Outbox* outbox_of(Queue& queue);

  void request(HolderId holder, const LeaderRequest& request, const OnReply& done) override;
  void suspend_node(std::uint64_t member, HolderId first) override;
  void reclaim(std::uint64_t member, std::span<const Holding> holdings) override;
  void resume_node(std::uint64_t member, const Subscribers& subscribers) override;
  void forget_node(std::uint64_t member) override;
  void shrink_if_idle() override;
  void review(ReviewReads& reads) override;
  void retry_dead_letters() override;
  void close_delivery_window() override;
  bool has_unlogged_backlog() const override;
  std::uint64_t unwritten_messages() const override;
  void log_backlog(BacklogAllowance& allowance) override;
  bool remembers_consumer() const override { return ledger_.marks().latest().had_consumer; }
  void update_settings() const;
  void on_halt(const std::string& cause) override;
  /// Runs `work` within a fault boundary, unless the queue has ended.
  template <class Work>
  void run(Work&& work) const {
    if (!over()) guard(work);
  }
  /// Runs `work` likewise, and then after().
  template <class Work>
  void change(Work&& work) {
    run([&] {
      work();
      after();
    });
  }
  enum class Intake : std::uint8_t { interrupted, answered, taken };
  Intake take(PublishBatch& batch, std::span<const RecordRef> records);
  void refuse(PublishBatch& batch, std::span<const RecordRef> records);
  void purge_when_ready(const PendingRequest& request, std::function<void(Asked<std::uint64_t>)> done);
  void answer_when_settled(std::function<void(Asked<bool>)> done);
  void pump_running();
  void end_deleted();
  void dismantle();
  void after();
  void after_read();
  void note_change();
  void start();
  void cut_off();
  /// Calls `done` when all changes so far are durable.
  void when_durable(std::function<void(QueueError)> done);
  void publish_held_up();
  bool came_before(PublishBatch& batch, std::span<const RecordRef> records);
  /// Deleted, deposed or failed.
  bool over() const { return over_ != QueueError::none; }
  bool is_closed() const { return closed_ || settings_->is_remainder; }
  bool deposed() const { return over_ == QueueError::home_down; }
  QueueError why_deposed() const override { return deposed() ? over_ : QueueError::none; }
  QueueError why_gone() const { return over() ? over_ : QueueError::gone; }

  metadata::SharedQueueDef def_;
  KeptSettings settings_;
  QueueHost& host_;
  const std::shared_ptr<Ledger> kept_ledger_;  ///< shared with the replica, if there is one
  Ledger& ledger_;
  mutable Dispatcher dispatcher_;
  /// After a pump, each shrink_if_idle() advances the state by one, up to `shrunk`. trim() then
  /// advances it to `cold`.
  enum class Use : std::uint8_t { wants_pump, pumped, idle, shrunk, cold };
  Use use_{Use::shrunk};
  bool changed_{true};                 ///< since the figures were last sampled
  QueueError over_{QueueError::none};  ///< gone: it is deleted; home_down: another member leads, or it has failed
  bool closed_{false};
  std::unique_ptr<TakeOver> take_over_;  ///< set during a takeover
  Millis timer_at_{0};
  Millis idle_since_;
};

/// As DeadLetterSender::delays_hand_over.
bool awaits_dead_letters(ServedQueue& served);
/// Null unless the queue is sending the messages of an exchange.
TargetLines* target_lines_of(Queue& queue);
/// Null if the queue has ended, or has made no transfer.
Outbox* outbox_of(Queue& queue);

}  // namespace warren::broker
