#include "node/queues/contents/served_contents.h"

#include <algorithm>
#include <string>
#include <utility>

#include "node/queues/contents/copy_contents.h"
#include "node/queues/queue/queue.h"

namespace warren::broker {
namespace {

bool makes_dead_letters(const QueueSettings& settings) {
  return settings.dead_letter_exchange && !settings.delays && !settings.passive;
}

}  // namespace

ServedContents::ServedContents(Queue& queue, FetchEntry fetch, bool only_durable)
    : queue_(queue), fetch_(std::move(fetch)), only_durable_(only_durable) {}

bool ServedContents::can_read(const Queue& queue) { return !queue.over() && !queue.take_over_; }

bool ServedContents::has_ended(const Queue& queue) { return queue.over(); }

bool ServedContents::is_current(const Queue& queue) {
  return !queue.over() && queue.ledger_.may_leave();
}

bool ServedContents::has_unlogged(const Queue& queue) {
  return queue.ledger_.copy_ && queue.ledger_.copy_->unlogged;
}

bool ServedContents::has_refused_dead_letters(Queue& queue) {
  return queue.dispatcher_.unready().dead_letters().next_retry() != kNeverDue;
}

OwedLetters ServedContents::owed_letters(Queue& queue) {
  QueueState& state = queue.dispatcher_.state();
  if (queue.over() || !makes_dead_letters(*state.settings) || queue.ledger_.failed()) return {};
  OwedLetters owed;
  const ReturnBacklog& returns = queue.dispatcher_.unready().returns();
  if (queue.take_over_ || !returns.empty())
    owed.settlements = std::max<std::uint64_t>(1, returns.returning() + returns.rejected());
  if (state.settings->is_remainder || queue.dispatcher_.departures().may_have_due_messages())
    owed.may_be_due = state.ready.count();
  owed.is_behind = state.departures_behind;
  owed.span = queue.dispatcher_.unready().dead_letters().pending_span();
  owed.dying = queue.dispatcher_.unready().dead_letters().count();
  if (state.kept_history) owed.sent = state.kept_history->account.dead_lettered.sum();
  return owed;
}

std::uint64_t ServedContents::owed_commits(Queue& queue, Position end, bool with_refused) {
  return queue.over() || queue.ledger_.failed()
             ? 0
             : queue.dispatcher_.unready().commits().decided_below(end, with_refused);
}

bool ServedContents::owes_messages(Queue& queue) {
  return !queue.over() && !queue.ledger_.failed() && !queue.settings().passive &&
         (queue.take_over_ || queue.dispatcher_.lifetime().owes_messages());
}

/// A log that has failed takes no record. Its queue sends nothing, but another copy may.
void ServedContents::seal(Queue& queue, std::function<void(bool)> done) {
  Ledger& ledger = queue.ledger_;
  if (!can_read(queue)) return done(false);
  if (ledger.failed()) return done(queue.def().replicas.size() == 1);
  if (DeliveryMarks marks = ledger.marks().latest(); !std::exchange(marks.is_sealed, true))
    ledger.replace_marks(marks);
  queue.when_durable(
      [done = std::move(done)](QueueError error) { done(error == QueueError::none); });
}

void ServedContents::doubt_departures(Queue& queue) {
  queue.dispatcher_.state().departures_behind = true;
}

std::uint64_t ServedContents::unsent_letters(Queue& queue) {
  if (queue.over() || !makes_dead_letters(*queue.dispatcher_.state().settings)) return 0;
  const DeadLetterSender& letters = queue.dispatcher_.unready().dead_letters();
  const std::uint64_t all = queue.dispatcher_.unready().returns().rejected() + letters.count();
  return letters.at_least_once() ? all : all - letters.under_way();
}

void ServedContents::wake(Queue& queue) {
  queue.dispatcher_.ask_pump();
  queue.after();
}

std::uint64_t ServedContents::journal_version(const Queue& queue) {
  return queue.ledger_.last_index_ + queue.ledger_.durable_;
}

MessageView ServedContents::open_first(Queue& queue, std::span<const Position> positions) {
  Ledger& ledger = queue.ledger_;
  if (ledger.failed()) return {};
  Cursor cursor;
  const Run* first = ledger.open(cursor, positions.front());
  ledger.pager().set_spared(first == nullptr);
  if (first != nullptr) return MessageView(first->block->data() + first->base + cursor.offset);
  std::uint64_t previous = ~std::uint64_t{0};
  std::size_t bytes = 0;
  for (const Position p : positions) {
    const std::uint64_t id = ledger.runs().find(p, ledger.runs().valid(previous) ? previous : 0);
    if (!ledger.runs().valid(id) || std::exchange(previous, id) == id) continue;
    const Run& run = ledger.runs().at(id);
    bytes += run.bytes;
    if (bytes > ledger.options().read_ahead_bytes) break;
    if (run.live != 0 && !run.block) ledger.pager().request(id);
  }
  return {};
}

void ServedContents::free_bodies(Queue& queue, std::span<const Position> positions) {
  if (!can_read(queue)) return;
  Ledger& ledger = queue.ledger_;
  std::uint64_t id = 0;
  for (const Position p : positions) {
    id = ledger.runs().find(p, ledger.runs().valid(id) ? id : 0);
    if (!ledger.runs().valid(id) || ledger.runs().at(id).live == 0) continue;
    Run& run = ledger.runs().at(id);
    ledger.pager().cool(run, ledger.durable_);
    if (run.block && run.paged != 0) ledger.pager().looked_at(id);  // a queue without a log
  }
}

ContentsSummary ServedContents::summary() {
  const Ledger& ledger = queue_.ledger_;
  const std::uint64_t logged =
      ledger.logged_tally().count - queue_.dispatcher_.unready().count<MessageState::forwarding>();
  ContentsSummary summary{false, 1, ledger.next(), ledger.marks().latest().delivered_below(),
                          logged};
  if (only_durable_) return summary;
  const QueueStats stats = queue_.stats();
  summary.messages = stats.ready + stats.unacked;
  // No watermark covers the deliveries of messages that are not logged.
  if (summary.messages != logged && stats.counters.deliver + stats.counters.get != 0)
    summary.delivered_below = summary.end;
  return summary;
}

const std::vector<Range>& ServedContents::live_in(std::uint64_t run_id) {
  if (std::exchange(listed_, run_id) == run_id) return live_;
  live_.clear();
  const Run& run = queue_.ledger_.runs().at(run_id);
  const bool durable = run.logged() && run.index <= queue_.ledger_.durable_;
  if (run.dead() || run.live == 0 || (only_durable_ && !durable)) return live_;
  queue_.dispatcher_.live_in(run.first, run.end(), live_);
  std::ranges::sort(live_, {}, &Range::first);
  return live_;
}

Range ServedContents::live_from(Position from) {
  const RunTable& runs = queue_.ledger_.runs();
  for (std::uint64_t id = runs.find(from, runs.valid(listed_) ? listed_ : 0); runs.valid(id);
       ++id) {
    const std::vector<Range>& live = live_in(id);
    const auto at = std::ranges::upper_bound(live, from, {}, &Range::end);
    if (at != live.end()) return {std::max(from, at->first), at->end};
  }
  return {};
}

Position ServedContents::last_live_below(Position end) {
  const RunTable& runs = queue_.ledger_.runs();
  for (std::uint64_t id = std::min(runs.find(end, 0) + 1, runs.end_id()); id-- > runs.front_id();) {
    const std::vector<Range>& live = live_in(id);
    const auto at = std::ranges::lower_bound(live, end, {}, &Range::first);
    if (at != live.begin()) return std::min(end, std::prev(at)->end) - 1;
  }
  return 0;
}

/// Each publish has a page of its own, so the following ones are asked for too.
void ServedContents::request_pages(std::uint64_t run_id) {
  constexpr std::uint64_t kRuns = 256;
  Ledger& ledger = queue_.ledger_;
  const std::uint64_t end = std::min(run_id + kRuns, ledger.runs().end_id());
  for (std::size_t bytes = 0; run_id < end && bytes < ledger.options().read_ahead_bytes; ++run_id) {
    const Run& run = ledger.runs().at(run_id);
    if (run.paged == 0 || run.live == 0 || run.block) continue;
    bytes += run.bytes;
    ledger.pager().request(run_id);
  }
}

Result<StoredRun> ServedContents::run_of(Position p, LogIndex) {
  Ledger& ledger = queue_.ledger_;
  const std::uint64_t id = ledger.runs().find(p, ledger.runs().valid(listed_) ? listed_ : 0);
  Run& run = ledger.runs().at(id);
  if (!run.block && run.logged()) return logged_run(ledger.runs(), id, fetch_);
  if (ledger.failed()) return make_error(Errc::corruption, "a page of the queue cannot be read");
  ledger.pager().set_spared(!run.block);
  if (!run.block) {
    request_pages(id);
    return make_error(Errc::unavailable, "a message is being read from disc");
  }
  std::string records;
  const char* next = run.block->data() + run.base;
  for (std::uint32_t n = 0; n < run.count; ++n) {
    const MessageView message(run.sparse ? run.block->data() + run.extra->offsets[n] : next);
    records.append(message.record());
    next = message.raw() + message.record_size();
  }
  StoredRun stored{run.first, static_cast<std::uint32_t>(run.count), {}, {}};
  if (run.paged != 0) ledger.pager().cool(run, ledger.durable_);
  raft::Slice kept = raft::Slice::of(std::move(records));
  stored.records = kept.bytes;
  stored.owner = std::move(kept.owner);
  return stored;
}

const ContentsSource::Returned& ServedContents::returned() { return queue_.ledger_.returned(); }

/// The message of an uncommitted receipt could be lost before it is read.
const ReceivedTransfers* ServedContents::received() {
  Ledger& ledger = queue_.ledger_;
  return ledger.is_copy() ? &ledger.recorded().received : ledger.repeats().received_if_any();
}

}  // namespace warren::broker
