#include "node/queues/queue/dead_letter_sender.h"

#include <algorithm>
#include <utility>

#include "node/queues/queue/returns/refusal_mark.h"
#include "node/queues/queue/unready/unready_messages.h"

namespace warren::broker {
namespace {

constexpr WorkUnits kBurialCost = 250;  // The host pays for a dead letter.

}  // namespace

void DeadLetterSender::count_death(DeathReason reason) {
  QueueCounters& all = state_.counters();
  Deaths& deaths = !state_.settings->dead_letter_exchange ? all.dropped
                   : at_least_once()                      ? all.kept
                                                          : all.dead_lettered;
  ++deaths[reason];
}

void DeadLetterSender::take_out(const Dying& dying) {
  MessageAccount& account = state_.history().account;
  ++(state_.settings->dead_letter_exchange ? account.dead_lettered
                                           : account.discarded)[dying.reason];
  if (letters_ && letters_->excess.count != 0 && dying.reason == DeathReason::maxlen)
    letters_->excess.sub(1, std::min<std::uint64_t>(letters_->excess.bytes, dying.held.body_bytes));
  if (state_.kept_outbox) state_.kept_outbox->finish(dying.held.position);
  state_.take_out(dying.held);
}

bool DeadLetterSender::awaits_metadata() const {
  const auto& exchange = state_.settings->dead_letter_exchange;
  const std::string* name = state_.settings->delays ? &state_.queue.def().name
                            : exchange              ? &*exchange
                                                    : nullptr;
  if (!state_.host.awaits_metadata(state_.queue, name)) return false;
  state_.waits = true;
  return true;
}

void DeadLetterSender::bury(const Held& held, DeathReason reason, MessageState from) {
  state_.pay(kBurialCost);
  state_.unready.note_move(held, from, kState);
  const Position p = held.position;
  // A policy that this node lacks may give the queue a dead-letter exchange.
  if (!state_.settings->dead_letter_exchange && !at_least_once() &&
      (unsent() >= kMostUnderWay || !awaits_metadata())) {
    count_death(reason);
    return take_out({held, reason});
  }
  const bool behind_others = state_.leads && unsent() != 0;  // which may wait for the group
  const bool awaits_decision = held.logged && state_.leads && state_.settings->dead_letter_exchange;
  const auto letter = at_least_once() || behind_others || awaits_decision
                          ? std::nullopt
                          : open_to_send(held, reason);
  // Without numbers, only deaths caused by clients are recorded. The next leader can detect expiry
  // and overflow by itself.
  const bool by_client = reason == DeathReason::rejected || reason == DeathReason::delivery_limit;
  letter ? send({held, reason}, *letter) : add_unsent(held, reason);
  if (state_.leads && by_client && (at_least_once() || lists(p)))
    if (const codec::Returns mark = state_.ledger.failures(p); mark.tenure == 0)
      state_.ledger.set_failures(p, codec::Returns::of_death(mark.count, reason, held.body_bytes));
}

std::optional<Outgoing> DeadLetterSender::open_to_send(const Held& held, DeathReason reason) {
  const bool may_stay = at_least_once() || (state_.leads && held.logged);
  if (under_way() >= kMostUnderWay || is_paused() || awaits_metadata() ||
      (may_stay && state_.host.holds_back(state_.queue)))
    return std::nullopt;
  Outbox& outbox = state_.outbox();
  const Position p = held.position;
  return outbox.open(p, outbox.decide(held, reason), state_.ledger.open(state_.side, p),
                     state_.side);
}

/// With the default strategy, a logged message stays until its dead letter is equally durable.
void DeadLetterSender::send(Dying dying, const Outgoing& letter) {
  LetterStrategy strategy = LetterStrategy::kept;
  if (!at_least_once()) {
    const bool again = std::exchange(dying.sent_once, true);
    if (!again) count_death(dying.reason);
    if (!state_.settings->dead_letter_exchange) return take_out(dying);
    const QueueHost& host = state_.host;
    const bool may_wait =
        dying.held.logged || again || letter.message.restore_mark() != 0 || host.holds_queues() ||
        (host.has_other_members() && (state_.leads || host.has_lasting_transfers()));
    strategy = may_wait ? LetterStrategy::awaited : LetterStrategy::unawaited;
  }
  state_.outbox().send_letter(letter, dying.reason, strategy) ? add_dying(dying) : take_out(dying);
}

void DeadLetterSender::keep(const Held& held, DeathReason reason, MessageState from) {
  state_.unready.note_move(held, from, kState);
  add_unsent(held, reason);
}

void DeadLetterSender::add_unsent(const Held& held, DeathReason reason) {
  if (state_.settings->delays) return add_dying({held, reason});
  state_.wants_pump = true;
  Letters& all = letters();
  if (reason == DeathReason::maxlen) all.excess.add(1, held.body_bytes);
  if (at_least_once()) {
    count_death(reason);
    if (all.dying.size() >= kDyingListed || (all.backlog && all.backlog->has_unsent())) {
      if (!all.backlog) all.backlog = std::make_unique<DeadLetterBacklog>();
      return all.backlog->add(held, reason);
    }
  }
  list_unsent({held, reason});
}

/// The decision is made now, so that many letters share its commit.
void DeadLetterSender::list_unsent(Dying dying) {
  state_.outbox().decide(dying.held, dying.reason);
  if (!at_least_once()) dying.rank = ++letters().last_rank;
  add_dying(dying);
  letters_->unsent.emplace_hint(letters_->unsent.end(), dying.rank, Position{dying.held.position});
}

void DeadLetterSender::add_dying(const Dying& dying) {
  letters().bytes += dying.held.body_bytes;
  letters_->dying.emplace_hint(letters_->dying.end(), Position{dying.held.position}, dying);
}

DeadLetterSender::Dying DeadLetterSender::forget_dying(std::map<Position, Dying>::iterator it) {
  const Dying dying = it->second;
  letters_->bytes -= dying.held.body_bytes;
  letters_->dying.erase(it);
  return dying;
}

void DeadLetterSender::pump() {
  DueIndex& paused = state_.outbox().paused_letters();
  while (!paused.empty() && paused.front().at <= state_.now_steady)
    list_again(paused.pop().position);
  if (letters_->backlog) refill_from_backlog();
  if (!letters_->unsent.empty()) send_unsent();
}

/// The backlog stores only positions, so the other details are read from each message.
void DeadLetterSender::refill_from_backlog() {
  letters_->backlog->advance(state_.now_steady);
  for (auto next = letters_->backlog->next(); next && letters_->dying.size() < kDyingListed;
       next = letters_->backlog->next()) {
    const Run* run = state_.ledger.open(state_.side, next->position);
    if (run == nullptr) {
      state_.waits = true;
      break;
    }
    const Held held =
        state_.held_of(MessageView(run->block->data() + run->base + state_.side.offset),
                       next->position, 0, run->logged());
    letters_->backlog->take(*next, held);
    list_unsent(
        {held, next->reason, next->failed_times, next->failed_times != 0 && !at_least_once()});
  }
  if (letters_->backlog->all().count == 0) letters_->backlog.reset();
}

/// The default strategy sends in the order of the deaths. At-least-once sends the oldest first, and
/// a refused one makes room for others. While the first one waits, the next bodies are read ahead.
void DeadLetterSender::send_unsent() {
  auto& waiting = letters_->unsent;
  while (!waiting.empty() && state_.has_time()) {
    if (at_least_once() ? under_way() >= kKeptWindow
                        : !state_.host.takes_dead_letters(state_.queue))
      return;
    const auto it = letters_->dying.find(waiting.begin()->second);
    const auto letter = open_to_send(it->second.held, it->second.reason);
    if (!letter) break;
    waiting.erase(waiting.begin());
    send(forget_dying(it), *letter);
    state_.pay(kBurialCost);
  }
  if (waiting.empty() && letters_->backlog && letters_->backlog->next() &&
      letters_->dying.size() < kDyingListed && !state_.waits)
    state_.wants_pump = true;
  std::uint32_t left = state_.ledger.options().read_ahead_entries;
  for (auto at = waiting.begin(); at != waiting.end() && left > 0; ++at, --left)
    state_.ledger.open(state_.side, at->second);
}

void DeadLetterSender::on_answer(Position p, bool accepted) {
  const auto it = letters().dying.find(p);
  WARREN_ASSERT(it != letters_->dying.end());
  if (accepted) {
    const Dying gone = forget_dying(it);
    if (!gone.sent_once) ++state_.counters().dead_letter_confirmed;
    return take_out(gone);
  }
  static constexpr Bound<std::uint8_t> kDoublings{"doublings of a letter's pause", 6, 1};
  const Millis at = state_.outbox().next_attempt(it->second.failed_times);
  if (it->second.failed_times < kDoublings) ++it->second.failed_times;
  if (letters_->dying.size() <= kDyingListed / 2)  // half is reserved for first attempts
    return state_.outbox().paused_letters().push({at, p});
  if (!letters_->backlog) letters_->backlog = std::make_unique<DeadLetterBacklog>();
  const Dying refused = forget_dying(it);
  letters_->backlog->add_refused(refused.held, refused.reason, refused.failed_times, at);
}

void DeadLetterSender::retry_now() {
  if (!letters_) return;
  if (letters_->backlog) letters_->backlog->hurry();
  for (const auto& [at, p] : std::exchange(state_.outbox().paused_letters(), {})) list_again(p);
}

bool DeadLetterSender::is_paused() const {
  return letters_ && state_.now_steady < letters_->paused_until;
}

/// A target recognises the repetition of a delayed message, so that needs no wait.
bool DeadLetterSender::delays_hand_over() {
  constexpr Millis kPatienceMs = 1'500, kNextAttemptMs = 10'000;
  if (!letters_ || state_.settings->delays) return false;
  if (under_way() == 0 || !state_.host.may_repeat_letters(state_.queue.def().uid)) {
    if (state_.ledger.has_pending()) state_.ledger.hurry();
    return false;
  }
  const Millis now = state_.host.steady_ms();
  Millis& until = letters_->paused_until;
  if (until == 0 || now >= until + kNextAttemptMs) until = now + kPatienceMs;
  return now < until;
}

Millis DeadLetterSender::next_retry() const {
  if (!letters_) return kNeverDue;
  if (is_paused()) return letters_->paused_until;
  const DueIndex& paused = state_.outbox().paused_letters();
  const Millis listed = paused.empty() ? kNeverDue : paused.front().at;
  const Millis others = letters_->backlog ? letters_->backlog->retry_at() : 0;
  return others == 0 ? listed : std::min(listed, others);
}

// ---- refused publishes --------------------------------------------------------------------------

/// The next leader would get the publish again. The messages are therefore logged as dying ones,
/// in the record of the admitted ones, which notes the refusal. A due message is not, because its
/// record would make the queue take its repetition for a duplicate.
bool DeadLetterSender::bury_refused(PublishBatch& batch, std::span<const RecordRef> records) {
  const bool has_heirs = state_.leads && state_.ledger.log()->has_other_members();
  if (has_heirs && !scan_records(*batch.block, records).source) return false;
  if (has_heirs && !state_.ledger.may_leave()) return true;
  state_.counters().dead_lettered[DeathReason::maxlen] += records.size();
  for (const RecordRef& record : records)
    state_.host.dead_letter(state_.queue,
                            {0, 0, MessageView(batch.block->data() + record.offset), &batch.block},
                            DeathReason::maxlen);
  state_.has_unflushed_letters = true;
  return true;
}

codec::ReturnedMessages DeadLetterSender::mark_refused(const PublishBatch& batch,
                                                       std::span<const RecordRef> records,
                                                       Position first) {
  codec::ReturnedMessages marks;
  for (const RecordRef& record : records) {
    const Position p = first + marks.size();
    const MessageView message(batch.block->data() + record.offset);
    marks.push_back({p, mark_of_refusal(static_cast<std::uint32_t>(message.body_size()))});
    marks.back().returns.set_transfer(p, state_.outbox().numbers().decide());
  }
  return marks;
}

void DeadLetterSender::keep_refused(const codec::ReturnedMessages& marks) {
  state_.history().account.received += marks.size();
  for (const codec::ReturnedRun& mark : marks) {
    Held held{};
    held.position = mark.first;
    held.body_bytes = mark.returns.dead_bytes();
    held.logged = held.persistent = true;
    state_.ready_bytes -= held.body_bytes;
    add_unsent(held, DeathReason::maxlen);
  }
}

Tally DeadLetterSender::without_excess() const {
  if (!letters_) return {};
  return {count() - std::min(count(), letters_->excess.count),
          bytes() - std::min(bytes(), letters_->excess.bytes)};
}

// ---- the dying messages -------------------------------------------------------------------------

std::optional<Range> DeadLetterSender::pending_span() const {
  if (!letters_) return std::nullopt;
  Range span = state_.outbox().unsaved_routes();
  if (letters_->backlog && letters_->backlog->has_unsent())
    span = range_around(span, letters_->backlog->unsent_span());
  // At most kDyingListed refused letters are skipped.
  for (const auto& [position, dying] : letters_->dying)
    if (dying.failed_times == 0)
      return range_around(span, {position, letters_->dying.rbegin()->first + 1});
  return span.end == 0 ? std::nullopt : std::optional(span);
}

void DeadLetterSender::add_to(Tally& logged, Tally& persistent) const {
  if (!letters_) return;
  for (const auto& [position, dying] : letters_->dying) {
    if (dying.held.logged) logged.add(1, dying.held.body_bytes);
    if (dying.held.persistent) persistent.add(1, dying.held.body_bytes);
  }
  if (const DeadLetterBacklog* backlog = letters_->backlog.get()) {
    logged.add(backlog->logged().count, backlog->logged().bytes);
    persistent.add(backlog->persistent().count, backlog->persistent().bytes);
  }
}

void DeadLetterSender::set_logged(Position first, std::span<const std::uint32_t> body_sizes) {
  if (!letters_) return;
  const Position end = first + body_sizes.size();
  auto& dying = letters_->dying;
  for (auto it = dying.lower_bound(first); it != dying.end() && it->first < end; ++it)
    it->second.held.logged = it->second.held.persistent = true;
  if (DeadLetterBacklog* backlog = letters_->backlog.get())
    backlog->each(first, end, [&](const Range& range) {
      for (Position p = range.first; p < range.end; ++p)
        backlog->count_as_logged(body_sizes[p - first]);
    });
}

void DeadLetterSender::shrink() {
  if (letters_ && count() == 0) letters_.reset();
}

void DeadLetterSender::dispose(Remains& remains) {
  if (!letters_) return;
  remains.take(letters_->dying);
  remains.take(letters_->unsent);
  *letters_ = {};
}

std::size_t DeadLetterSender::memory_bytes() const {
  if (!letters_) return 0;
  constexpr std::size_t kTwoTreeNodes = sizeof(Dying) + 3 * sizeof(Position) + 10 * sizeof(void*);
  return letters_->dying.size() * kTwoTreeNodes +
         (letters_->backlog ? letters_->backlog->memory_bytes() : 0);
}

void DeadLetterSender::check_invariants() const {
  if (!letters_) return;
  const Letters& all = *letters_;
  std::uint64_t body_bytes = 0;
  for (const auto& [position, dying] : all.dying) body_bytes += dying.held.body_bytes;
  WARREN_ASSERT(body_bytes == all.bytes);
  std::set<Position> waiting;
  for (const auto& [rank, position] : all.unsent) WARREN_ASSERT(waiting.insert(position).second);
  for (const auto& [at, position] : state_.outbox().paused_letters())
    WARREN_ASSERT(waiting.insert(position).second);
  WARREN_ASSERT(waiting.size() + under_way() == (state_.settings->delays ? 0 : all.dying.size()));
  for (const Position position : waiting) WARREN_ASSERT(all.dying.contains(position));
}

}  // namespace warren::broker
