#include "node/queues/queue/queue.h"

#include <algorithm>

#include "cluster/raft/mutant.h"
#include "node/queues/queue/accounting/queue_watch.h"
#include "node/queues/queue/backlog/backlog_logger.h"
#include "node/queues/queue/faults/assured_answer.h"
#include "node/queues/queue/grace/awaited_nodes.h"
#include "node/queues/queue/grace/roster_keeper.h"
#include "node/queues/queue/keys/message_groups.h"
#include "node/queues/queue/once/commit_intake.h"

namespace warren::broker {

Queue::Queue(metadata::SharedQueueDef def, QueueSettings settings, QueueHost& host, QueueLog* log,
             MemoryBudget& budget, const QueueOptions& options)
    : def_(std::move(def)),
      settings_(std::move(settings)),
      host_(host),
      kept_ledger_(std::make_shared<Ledger>(log, host.pages(), def_->uid, options, budget,
                                            def_->type == metadata::QueueType::quorum)),
      ledger_(*kept_ledger_),
      dispatcher_(*def_, settings_, host, ledger_, *this),
      idle_since_(host.wall_ms()) {
  start();
}

Queue::Queue(metadata::SharedQueueDef def, QueueSettings settings, QueueHost& host, QueueLog& log,
             std::shared_ptr<Ledger> copy, MemoryBudget& budget, const QueueOptions& options)
    : def_(std::move(def)),
      settings_(std::move(settings)),
      host_(host),
      kept_ledger_(std::move(copy)),
      ledger_(*kept_ledger_),
      dispatcher_(*def_, settings_, host, ledger_, *this),
      idle_since_(host.wall_ms()) {
  ledger_.lead({log, host.pages(), options, budget, def_->type == metadata::QueueType::quorum}, [this] { cut_off(); });
  closed_ = dispatcher_.state().is_sealed();
  start();
}

void Queue::start() {
  // The timer for x-expires is armed by the first pump.
  if (settings_->expires_ms) dispatcher_.ask_pump();
  after();
}

Queue::~Queue() {
  const bool kept = kept_ledger_.use_count() > 1;  // else the copy is gone, and whatever belongs to it
  if (kept && !over() && ledger_.led()) ledger_.follow();
}

/// A queue that is over may have outlived its host.
void Queue::update_settings() const {
  if (!over()) host_.update_settings(def_->uid);
}

void Queue::note_change() {
  if (std::exchange(changed_, true)) return;
  host_.figures_changed(def_->uid);
}

void Queue::after() {
  dispatcher_.unready().dead_letters().flush();
  note_change();
  if (over() || use_ == Use::wants_pump || !dispatcher_.state().wants_pump) return;
  use_ = Use::wants_pump;
  host_.want_pump(*this);
}

void Queue::publish(PublishBatch& batch, std::span<const RecordRef> records) {
  update_settings();
  batch.expect();
  Intake intake = Intake::interrupted;
  if (!records.empty()) run([&] { intake = take(batch, records); });
  if (intake == Intake::interrupted) return refuse(batch, records);
  if (intake == Intake::taken) run([&] { after(); });
}

/// The last step of each path passes the batch's answer on, so a fault leaves it with the caller.
Queue::Intake Queue::take(PublishBatch& batch, std::span<const RecordRef> records) {
  if (dispatcher_.enqueuer().holds_up(batch, records)) return Intake::taken;
  if (batch.origin.sequence != 0 && came_before(batch, records)) return Intake::answered;
  const bool is_too_old = batch.terms && batch.terms->transfer && ledger_.is_copy() &&
                          ledger_.repeats().received().may_have_forgotten(batch, host_);
  // The deletion has counted a sealed queue, so a transfer must stay with its source.
  const bool is_ending =
      is_closed() || (batch.terms && (batch.terms->commit || batch.terms->transfer) && dispatcher_.state().is_sealed());
  if (is_too_old || is_ending || host_.refuses_client(*def_, batch, records) || dispatcher_.enqueuer().would_overtake(batch, records) ||
      (ledger_.log() != nullptr && !ledger_.log()->takes(batch, records))) [[unlikely]] {
    if (batch.origin.sequence != 0) ledger_.repeats().producers().refused(batch.origin);
    dispatcher_.enqueuer().note_refusal(batch, records);
    using enum RefusalReason;
    batch.reject(records, def_->uid, is_ending ? unavailable : is_too_old ? old_tenure : outage);
    batch.answered();
    return Intake::answered;
  }
  const LogIndex index = batch.terms && batch.terms->commit ? CommitIntake(dispatcher_).take(batch, records)
                                                            : dispatcher_.publish(batch, records);
  if (has_failed()) return Intake::interrupted;  // The queue has been its own dead-letter target.
  if (index == 0) {
    batch.answered();
  } else {
    ledger_.answer_at(index, batch, records);
  }
  return Intake::taken;
}

/// A batch with an origin is sent again to the next leader.
void Queue::refuse(PublishBatch& batch, std::span<const RecordRef> records) {
  if ((has_failed() && batch.origin.sequence == 0) || (!deposed() && batch.terms && batch.terms->commit))
    batch.reject(records, def_->uid, RefusalReason::outage);
  else
    batch.lost |= deposed();
  batch.answered();
}

/// Answers what a former leader has taken or refused, and what comes out of turn.
bool Queue::came_before(PublishBatch& batch, std::span<const RecordRef> records) {
  if (WARREN_MUTANT(20)) return false;
  Producers::Verdict verdict = ledger_.repeats().producers().look(batch.origin);
  // A repeated commit is recognised before its deliveries are looked for, because they are settled already.
  if ((verdict == Producers::Verdict::known || verdict == Producers::Verdict::doubtful) && batch.terms &&
      batch.terms->commit && batch.terms->commit->decides && dispatcher_.unready().commits().await(batch.terms->commit->commit, batch))
    verdict = Producers::Verdict::known;
  switch (verdict) {
    case Producers::Verdict::fresh: return false;
    case Producers::Verdict::known: ledger_.answer_at(ledger_.last_index(), batch, records); return true;
    case Producers::Verdict::doubtful:
      batch.reject(records, def_->uid, batch.terms && batch.terms->commit ? RefusalReason::outage : RefusalReason::unavailable);
      break;
    case Producers::Verdict::stale: batch.lost = true; break;
  }
  batch.answered();
  return true;
}

/// The new number must not apply to the earlier publishes that are held up, so it waits behind them
/// as a batch without records.
void Queue::expect_from(std::uint64_t member, std::uint64_t incarnation, std::uint64_t first) {
  run([&] {
    const PublishBatchRef mark(new PublishBatch(nullptr));
    mark->origin = {member, incarnation, first};
    mark->expect();
    if (dispatcher_.enqueuer().holds_up(*mark, {})) return after();
    ledger_.repeats().producers().expect(member, incarnation, first);
  });
}

/// Each was counted as an answer to come when it came first.
void Queue::publish_held_up() {
  for (const auto& held_up : dispatcher_.enqueuer().take_held_up(over())) {
    const Origin& origin = held_up.batch->origin;
    held_up.records.empty() ? expect_from(origin.member, origin.incarnation, origin.sequence)
                            : publish(*held_up.batch, held_up.records);
    held_up.batch->answered();
  }
}

QueueError Queue::subscribe(ConsumerSpec spec, ConsumerSink& sink) {
  update_settings();
  if (over() || is_closed()) return why_gone();
  const HolderId holder = spec.holder;
  QueueError error = QueueError::none;
  change([&] { error = dispatcher_.subscribe(std::move(spec), sink); });
  if (!has_failed()) return error;
  unsubscribe(holder);  // The sink does not outlive the error.
  return QueueError::home_down;
}

void Queue::unsubscribe(HolderId holder) {
  update_settings();
  change([&] { dispatcher_.detach_consumer(holder, true); });
  if (over()) guard([&] { dispatcher_.consumers().forget(holder, holder + 1); });
}

void Queue::resume(HolderId holder) {
  update_settings();
  change([&] { dispatcher_.resume(holder); });
}

void Queue::get(HolderId holder, bool no_ack, std::function<void(const GetResult&)> done) {
  update_settings();
  if (over() || is_closed()) {
    GetResult gone;
    gone.error = why_gone();
    return done(gone);
  }
  change([&] {
    dispatcher_.gets().add({holder, no_ack, assure_answer<GetResult>(host_, std::move(done))});
    if (ledger_.has_pending()) dispatcher_.ask_pump();
  });
}

void Queue::settle(HolderId holder, std::span<const Position> positions, Settle how, std::string_view headers) {
  update_settings();
  change([&] {
    if (how != Settle::ack && settings_->dead_letter_exchange) host_.may_owe(def_->uid);
    dispatcher_.settle(holder, positions, how, headers);
  });
}

void Queue::request(HolderId holder, const LeaderRequest& request, const OnReply& done) {
  update_settings();
  LeaderReply reply{QueueError::unsupported};
  if (const auto* room = std::get_if<RoomQuery>(&request))
    change([&] {
      if (ledger_.log() != nullptr && !ledger_.log()->takes(PublishBatch(nullptr), {})) return;
      reply = {.has_room = room->count == 0 || dispatcher_.departures().has_room_for({room->count, room->body_bytes}, dispatcher_.consumers())};
    });
  if (const auto* hand_over = std::get_if<HandOver>(&request))
    change([&] { CommitIntake(dispatcher_).hand_over(holder, *hand_over); });
  if (std::holds_alternative<CancelNotice>(request))
    change([&] {
      QueueState& state = dispatcher_.state();
      const bool had_consumer = state.had_consumer;
      state.had_consumer = false;  // so that the end of this consumer does not end the queue
      dispatcher_.detach_consumer(holder, true);
      // After a takeover, the count includes the cancelled consumer, which was expected back.
      const bool was_last = had_consumer ? dispatcher_.lifetime().consumer_count() == 0 : dispatcher_.consumers().empty();
      was_last ? state.forget_consumer() : void(state.had_consumer = had_consumer);
    });
  if (done) done(over() ? LeaderReply{over_} : reply);
}

/// Answers that a queue's end gives may close channels, before their consumers hear of it.
void Queue::release_range(HolderId first, HolderId end) {
  update_settings();
  change([&] {
    if (take_over_) take_over_->forget(first, end);
    dispatcher_.release_range(first, end);
  });
  if (over()) guard([&] { dispatcher_.consumers().forget(first, end); });
}

void Queue::purge(const PendingRequest& request, std::function<void(Asked<std::uint64_t> removed)> done) {
  update_settings();
  guard([&] { purge_when_ready(request, assure_answer<Asked<std::uint64_t>>(host_, std::move(done))); });
}

void Queue::purge_when_ready(const PendingRequest& request, std::function<void(Asked<std::uint64_t>)> done) {
  if (over()) return done({0, why_deposed()});
  if (settings_->passive) return done({0, QueueError::unsupported});
  if (UnreadyMessages& unready = dispatcher_.unready(); unready.is_settling())
    return unready.when_settled([this, request, done = std::move(done)] {
      !over() && request.is_abandoned() ? done({0, QueueError::expired}) : purge_when_ready(request, done);
    });
  const auto answer = [this, request, done = std::move(done)](std::optional<std::uint64_t> count) {
    if (!count) return done({0, QueueError::expired});
    const auto on_durable = [request, done, removed = *count](QueueError error) {
      if (error != QueueError::none) request.note_unknown_outcome();
      done({removed, error});
    };
    after();
    over() ? on_durable(why_deposed()) : when_durable(on_durable);
  };
  if (dispatcher_.unready().withheld().empty()) return answer(purge_once(dispatcher_, request.id()));
  dispatcher_.awaited().purges().add(request, answer);
  after();
}

void Queue::ask_settled(std::function<void(Asked<bool>)> done) {
  guard([&] { answer_when_settled(assure_answer<Asked<bool>>(host_, std::move(done))); });
}

void Queue::answer_when_settled(std::function<void(Asked<bool>)> done) {
  if (over()) return done({true, why_deposed()});
  if (UnreadyMessages& unready = dispatcher_.unready(); unready.is_settling())
    return unready.when_settled([this, done = std::move(done)] { answer_when_settled(done); });
  when_durable([done = std::move(done)](QueueError error) { done({true, error}); });
}

namespace {

/// Waits for the log as a publish does.
class Receipt final : public Publisher {
 public:
  explicit Receipt(std::function<void(QueueError)> done) : done_(std::move(done)) {}
  void on_settled(PublishBatch& batch) override { done_(batch.lost ? QueueError::home_down : QueueError::none); }

 private:
  std::function<void(QueueError)> done_;
};

}  // namespace

void Queue::when_durable(std::function<void(QueueError)> done) {
  const LogIndex index = ledger_.hurry();
  if (index == 0) return done(QueueError::none);
  const PublishBatchRef batch(new PublishBatch(std::make_shared<Receipt>(std::move(done))));
  batch->expect();
  ledger_.answer_at(index, *batch);
}

QueueDepth Queue::depth() const {
  update_settings();
  QueueDepth depth;
  run([&] {
    dispatcher_.catch_up();
    dispatcher_.unready().dead_letters().flush();
    depth = dispatcher_.depth();
  });
  return depth;
}

Peeked Queue::look(Position from, const std::function<void(const Delivery&)>& show) {
  Peeked result = Peeked::none;
  run([&] { result = browser().look(from, show); });
  return result;
}

Browser Queue::browser() {
  update_settings();
  if (over()) return {};
  return {dispatcher_, !is_closed() && !take_over_ && !settings_->passive, [this] { after(); }};
}

QueueStats Queue::stats() const {
  QueueStats stats;
  run([&] {
    dispatcher_.fill(stats);
    if (!take_over_) QueueWatch(dispatcher_).report(stats);
    stats.memory_bytes += sizeof *this - sizeof dispatcher_;
    stats.stored_bytes = ledger_.runs().bytes();
    stats.idle_since = idle_since_;
  });
  if (has_failed() || (!over() && ledger_.failed())) stats.state = "crashed";
  return stats;
}

std::vector<ConsumerInfo> Queue::consumers_after(std::uint64_t& cursor, std::size_t most) const {
  std::vector<ConsumerInfo> infos;
  if (!has_failed()) guard([&] { infos = dispatcher_.consumers().infos_after(cursor, most); });
  return infos;
}

void Queue::touched() {
  run([&] { dispatcher_.lifetime().note_declaration(); });
}

void Queue::pump() {
  update_settings();
  use_ = Use::pumped;
  if (!take_over_) run([&] { pump_running(); });
}

void Queue::pump_running() {
  idle_since_ = host_.wall_ms();
  dispatcher_.pump();
  dispatcher_.unready().dead_letters().flush();
  if (!over()) dispatcher_.unready().commits().flush();
  if (over()) return;
  publish_held_up();
  dispatcher_.unready().notify_settled();
  if (over()) return;
  if (dispatcher_.lifetime().owed_count() != 0) host_.may_owe(def_->uid);
  // A new leader would publish again what this one has not logged as gone.
  if (settings_->delays && ledger_.has_pending()) ledger_.hurry();
  ledger_.end_turn(dispatcher_, dispatcher_.reader_run());
  if (const auto& outbox = dispatcher_.state().kept_outbox) outbox->end_turn();
  if (const auto& groups = dispatcher_.state().groups) groups->end_turn();
  ledger_.pager().end_turn();
  const Millis at = dispatcher_.next_timer();
  if (at != 0 && (timer_at_ == 0 || at < timer_at_)) {
    timer_at_ = at;
    host_.want_timer(*this, at);
  }
  after();
}

void Queue::on_timer() {
  update_settings();
  timer_at_ = 0;
  run([&] {
    dispatcher_.lifetime().on_timer();
    dispatcher_.ask_pump();
    pump();
  });
}

void Queue::on_durable(LogIndex up_to) {
  update_settings();
  // The journal stores what a queue has appended before its fault, so those confirms are true.
  if (deposed() && ledger_.is_copy()) return;
  guard([&] { ledger_.on_durable(up_to); });
  change([&] {
    if (auto& logger = dispatcher_.state().backlog_logger; logger && logger->on_durable()) logger.reset();
    ledger_.trim(dispatcher_.reader_run());
    dispatcher_.on_progress();
  });
}

void Queue::on_read(LogIndex index, SplitBytes record, Result<void> result) {
  update_settings();
  run([&] {
    ledger_.on_read(index, std::move(record), result);
    after_read();
  });
}

void Queue::on_page_read(PageId page, BlockRef block, Result<void> result) {
  update_settings();
  run([&] {
    ledger_.on_page_read(page, std::move(block), result);
    if (const auto& logger = dispatcher_.state().backlog_logger) logger->on_page_read();
    after_read();
  });
}

void Queue::after_read() {
  QueueWatch(dispatcher_).on_read();
  dispatcher_.on_progress();
  after();
  if (use_ != Use::wants_pump) ledger_.pager().end_turn();  // nobody waits for the body
}

void Queue::on_page_written(PageId page, bool success) {
  guard([&] { ledger_.pager().page_written(page, success); });
  note_change();
}

void Queue::trim() {
  run([&] {
    // The floor is for queues in use: the floors of a thousand idle ones are more than the budget.
    if (use_ == Use::shrunk && ledger_.pager().resident_bytes() != 0) {
      use_ = Use::cold;
      ledger_.pager().start_cold();
    }
    ledger_.trim(dispatcher_.reader_run(), use_ == Use::cold ? Pager::Keep::nothing : Pager::Keep::floor);
    note_change();
  });
}

void Queue::shrink_if_idle() {
  if (use_ == Use::pumped) return void(use_ = Use::idle);
  if (use_ != Use::idle || over()) return;
  use_ = Use::shrunk;
  run([&] {
    dispatcher_.shrink();
    (void)ledger_.rest();
  });
  note_change();
}

void Queue::review(ReviewReads& reads) {
  if (over() || take_over_) return;
  run([&] {
    if (ledger_.marks().is_durable()) RosterKeeper(dispatcher_).remove_departed();
    const auto& groups = dispatcher_.state().groups;
    const RecentPublishes* const window = dispatcher_.enqueuer().window();
    if (is_closed() || (groups && groups->review()) || (window != nullptr && window->has_outdated())) {
      dispatcher_.ask_pump();
      after();
    }
    if (QueueWatch(dispatcher_).review(reads)) note_change();
  });
}

void Queue::close_delivery_window() {
  if (over() || take_over_) return;
  run([&] {
    QueueState& state = dispatcher_.state();
    RosterKeeper(dispatcher_).enter_all();
    RosterKeeper(dispatcher_).remove_departed();
    state.window.close(state);
    ledger_.log_unlogged_origins();
  });
}

/// A queue that has crashed cannot read its backlog, and another leader would make it usable again.
bool Queue::has_unlogged_backlog() const {
  return !over() && ledger_.is_copy() && !ledger_.failed() && ledger_.runs().has_unlogged();
}

std::uint64_t Queue::unwritten_messages() const {
  if (over() || ledger_.failed()) return 0;
  if (!has_unlogged_backlog()) {
    const auto& logger = dispatcher_.state().backlog_logger;
    return logger && logger->awaits_commit() ? 1 : 0;
  }
  const QueueStats now = stats();
  const std::uint64_t all = now.ready + now.unacked + dispatcher_.unready().count<MessageState::forwarding>();
  const std::uint64_t logged = ledger_.logged_tally().count;
  return all > logged ? all - logged : 1;
}

void Queue::log_backlog(BacklogAllowance& allowance) {
  if (!has_unlogged_backlog() || take_over_) return;
  run([&] {
    auto& logger = dispatcher_.state().backlog_logger;
    if (!logger) logger = std::make_unique<BacklogLogger>(dispatcher_);
    logger->log_some(allowance);
    note_change();
  });
}

void Queue::on_dead_letter(Position position, bool accepted) {
  update_settings();
  change([&] { dispatcher_.on_dead_letter(position, accepted); });
}

bool awaits_dead_letters(ServedQueue& served) {
  auto* const queue = dynamic_cast<Queue*>(&served);
  return queue != nullptr && !queue->over() && queue->dispatcher_.unready().dead_letters().delays_hand_over();
}

TargetLines* target_lines_of(Queue& queue) {
  if (queue.over() || queue.dispatcher_.enqueuer().delayed() == nullptr) return nullptr;
  return &queue.dispatcher_.state().outbox().lines(TransferKind::due);
}

Outbox* outbox_of(Queue& queue) { return queue.over() ? nullptr : queue.dispatcher_.state().kept_outbox.get(); }

void Queue::retry_dead_letters() {
  change([&] {
    dispatcher_.unready().dead_letters().retry_now();
    dispatcher_.ask_pump();
  });
}

void Queue::set_paused(bool paused) {
  update_settings();
  change([&] { dispatcher_.set_paused(paused); });
}

void Queue::apply_settings(QueueSettings settings) {
  settings.max_priority = settings_->max_priority;
  settings.single_active = settings_->single_active;
  // The targets of dead letters and of delayed messages may have other policies now.
  if (settings == *settings_ && !settings.dead_letter_exchange && !settings.delays) return;
  const bool new_lease = settings.expires_ms != settings_->expires_ms;
  settings_ = KeptSettings(std::move(settings));
  change([&] {
    dispatcher_.enqueuer().settings_changed(dispatcher_.unready().dead_letters());
    dispatcher_.settings_changed(new_lease);
  });
}

void Queue::on_deleted() {
  run([&] { end_deleted(); });
  if (deposed()) on_deposed();
  if (has_failed() && !ledger_.is_copy()) ledger_.answer_all();
}

/// The pending publishes are confirmed, because their messages end with the queue. That is untrue
/// if another node may lead: the queue may have been deleted as empty, or copied to another cluster.
void Queue::end_deleted() {
  over_ = QueueError::gone;
  ledger_.repeats().keep_only({}, host_);
  if (!ledger_.led()) {
    ledger_.pager().leave_budget();
    publish_held_up();
    ledger_.answer_all();
    return dispatcher_.close();
  }
  QueueLog& log = *ledger_.log();
  ledger_.follow();
  std::vector<PublishBatchRef> pending = ledger_.take_unanswered();
  for (const auto& held_up : dispatcher_.enqueuer().take_held_up(true)) pending.push_back(held_up.batch);
  const bool in_doubt = !pending.empty() && !log.surely_leads();
  for (const PublishBatchRef& batch : pending) {
    batch->lost |= in_doubt;
    batch->answered();
  }
  dispatcher_.close();
}

/// Somebody else's record comes, in the middle of a turn that is not the queue's: no calls of others from here.
void Queue::cut_off() {
  ledger_.repeats().keep_only({}, host_);
  ledger_.follow();
  over_ = QueueError::home_down;
}

void Queue::on_deposed() {
  if (over() && !deposed()) return;
  run([&] { cut_off(); });
  dismantle();
}

void Queue::on_halt(const std::string& cause) {
  over_ = QueueError::home_down;
  ledger_.pager().leave_budget();
  note_change();
  host_.on_fault(def_->uid, cause);
}

/// Each step has its own boundary, so that the state of a failed queue cannot keep answers back.
void Queue::dismantle() {
  if (has_failed_again()) guard([&] { dispatcher_.consumers().forget(0, ~HolderId{0}); });
  guard([&] { publish_held_up(); });
  if (ledger_.is_copy()) {
    for (const PublishBatchRef& batch : ledger_.take_unanswered()) {
      batch->lost = true;
      batch->answered();
    }
    if (has_failed()) ledger_.answer_all(true);  // Its ledger was not rolled back.
  }
  guard([&] { dispatcher_.close(QueueError::home_down); });
  if (has_failed()) ledger_.pager().leave_budget();
}

void Queue::checkpoint() {
  run([&] { ledger_.checkpoint(dispatcher_); });
}

Result<void> Queue::restore(const std::vector<std::pair<std::string, std::string>>& rows) {
  Result<void> result;
  run([&] { result = ledger_.restore(rows); });
  return result;
}

Result<void> Queue::replay(LogIndex index, std::string_view record, const BlockRef& /*block*/) {
  // The ledger of a weighted queue keeps priorities as they are.
  const bool weighted = def().type == metadata::QueueType::quorum && def().level == metadata::CompatLevel::v4_2;
  const int levels = std::clamp(settings_->max_priority.value_or(weighted ? 255 : 0), 0, 255) + 1;
  Result<void> result;
  run([&] { result = ledger_.replay(index, record, static_cast<unsigned>(levels)); });
  return result;
}

void Queue::recovered() {
  change([&] { dispatcher_.recovered(ledger_.recovered()); });
}

bool Queue::take_over(std::vector<Holding> holdings, NodeReports reports) {
  run([&] {
    if (!take_over_) take_over_ = std::make_unique<TakeOver>(std::move(holdings), std::move(reports));
    if (!dispatcher_.take_over(*take_over_)) return;
    take_over_.reset();
    after();
  });
  return over() || !take_over_;
}

void Queue::suspend_node(std::uint64_t member, HolderId first) {
  change([&] { dispatcher_.awaited().suspend(member, first, take_over_ != nullptr); });
  if (over()) release_range(first, first + kHoldersPerSession);
}

void Queue::resume_node(std::uint64_t member, const Subscribers& subscribers) {
  if (dispatcher_.awaited_if_any() != nullptr) change([&] { dispatcher_.awaited().resume(member, subscribers); });
}

void Queue::forget_node(std::uint64_t member) {
  if (dispatcher_.awaited_if_any() != nullptr) change([&] { dispatcher_.awaited().note_ended(member); });
}

void Queue::reclaim(std::uint64_t member, std::span<const Holding> holdings) {
  if (over() || settings_->passive || holdings.empty()) return;
  change([&] {
    // Only a ready message can be reclaimed, and these may still be on their way back.
    dispatcher_.unready().finish_settlements();
    dispatcher_.awaited().reclaim(member, holdings);
  });
}

void Queue::check_invariants() const {
  if (over()) return;
  dispatcher_.check_invariants();
  if (!take_over_) dispatcher_.unready().commits().check_invariants();
  if (const Outbox* outbox = dispatcher_.state().kept_outbox.get()) outbox->check_invariants();
  if (take_over_ || settings_->delays) return;
  const QueueStats now = stats();
  WARREN_ASSERT(now.account.initial + now.account.received == now.account.departed() + now.ready + now.unacked);
}

}  // namespace warren::broker
