#include "node/queues/queue/delay_schedule.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "base/bound.h"
#include "node/message/copy_record.h"
#include "node/queues/queue/delays/stored_route.h"

namespace warren::broker {

namespace {

constexpr std::uint64_t kWindow = Transfers::kKept;  // in flight; a new leader would resend them
constexpr WorkUnits kDueMessageCost = 3'000, kForgottenKeyCost = 1'500, kStoredStopCost = 30;
/// The due messages whose bodies are read together.
constexpr Bound<std::size_t> kReadAhead{"due messages", 64, 1};
constexpr Bound<std::size_t> kDecidedAhead{"decided due messages", 512, 1};
constexpr Millis kClockCheck = 10'000;  // the wall clock may be set
constexpr Millis kClockLead = 5'000;    // by which a former leader's clock may have been ahead

/// The wall time at which a waiting message leaves. Messages that leave together share two commits,
/// so those of a long schedule wait for others that are due soon. An exchange that deduplicates
/// holds messages without a delay, and a released message must not overtake one that is due.
Millis leaving_time(const DelayIndex& index, const QueueSettings& settings, DelayPlace place) {
  static constexpr Bound<std::size_t> kPunctualMax{"punctual delayed messages", 100, 2};
  constexpr Millis kStepMs = 25;
  const Millis due = place.due_ms();
  if (index.size() <= kPunctualMax || settings.deduplicates ||
      index.first_in(DelayStage::released) != nullptr)
    return due;
  const Millis common = (due + kStepMs - 1) / kStepMs * kStepMs;
  const auto later = index.entries_from({DelayStage::waiting, due + 1, 0});
  return !later.empty() && later.front().place.due_ms() <= common ? common : due;
}

}  // namespace

void DelaySchedule::note(const MessageView& m, Position p) {
  if (state_.settings->deduplicates && (m.flags() & kRemembered) != 0)
    return remembered_.add(p, state_.host.due_ms(state_.queue, m));
  if (!reader_.done()) inherited_end_ = std::max(inherited_end_, p + 1);
  const bool is_released = state_.ledger.failures(p).count != 0;
  index_.insert({{is_released ? DelayStage::released : DelayStage::waiting,
                  state_.host.due_ms(state_.queue, m), p},
                 hash_of_message_id(message_id_of(m)),
                 static_cast<std::uint32_t>(m.body_size())});
}

void DelaySchedule::added_from(Position first) {
  charge_memory();
  const DelayIndex::Entry* next = index_.first_in(DelayStage::waiting);
  if (next == nullptr || next->place.position() >= first) state_.wants_pump = true;
}

void DelaySchedule::move_to(DelayStage stage, DelayPlace place) {
  DelayIndex::Entry entry = index_.take(place);
  entry.place = place.in_stage(stage);
  index_.insert(entry);
}

/// The earliest time wins, so released messages do not hold up those that are due.
std::optional<Position> DelaySchedule::take_next_due() {
  const DelayIndex::Entry* next = index_.first_in(DelayStage::waiting);
  if (next != nullptr && leaving_time(index_, *state_.settings, next->place) > state_.now_wall)
    next = nullptr;
  if (const DelayIndex::Entry* released = index_.first_in(DelayStage::released)) {
    const auto committed = state_.ledger.returned().find(released->place.position());
    if (!committed || committed->count == 0)
      state_.waits = true;  // for the commit of the release
    else if (next == nullptr || released->place.in_stage(DelayStage::waiting) < next->place)
      next = released;
  }
  if (next == nullptr) return std::nullopt;
  const DelayPlace place = next->place;
  move_to(DelayStage::routing, place);
  lines().add(place.position(), place.due_ms(), route_in(state_.ledger.failures(place.position())));
  return place.position();
}

void DelaySchedule::on_arrival(Position p, Millis due_ms) {
  sender_.on_answer(p, true);
  index_.take({DelayStage::routing, due_ms, p});
}

void DelaySchedule::pump() {
  const std::uint64_t in_doubt = state_.ledger.removals_in_doubt();
  // Keys take at most half of a slice, so that they do not hold up the messages.
  for (WorkUnits spent = 0; has_stale_key(); spent += kForgottenKeyCost) {
    if (spent >= kSliceOfWork / 2) {
      state_.wants_pump = state_.had_its_turn = true;
      break;
    }
    forget(has_too_many_keys() ? remembered_.oldest() : remembered_.first_to_expire().position);
  }
  while (lines().next_slow_time().value_or(kNeverDue) <= state_.now_steady && state_.has_time()) {
    const Position p = lines().take_slow();
    state_.outbox().log_route(p, TransferKind::due);
    state_.pay(kDueMessageCost + std::ssize(lines().awaited_by(p)) * kStoredStopCost);
  }
  while (under_way() + in_doubt < kWindow && state_.has_time() && send_next())
    state_.pay(kDueMessageCost);
  state_.waits |= in_doubt != 0 && under_way() + in_doubt >= kWindow;  // else answers end it
  log_remembered();
}

/// The route is logged with the decision, so every leader sends the message to the same queues.
/// Routing needs the message in memory, and the latest bindings.
void DelaySchedule::decide_ahead() {
  for (Outbox& outbox = state_.outbox(); decided_ < due_.size(); ++decided_) {
    const Position p = due_[decided_];
    if (!outbox.lacks_decision(p)) continue;
    if ((decided_ != 0 && !state_.has_time()) || sender_.awaits_metadata()) return;
    const DueBodies::Body body = bodies_.open(p);
    if (body.run == nullptr) return;
    outbox.decide(p, state_.host.route_of_due(state_.queue, p, body.message()));
    lines().adopt_route(p, route_in(state_.ledger.failures(p)));
    state_.pay(kDueMessageCost);
  }
}

/// The lines go first, so that they end. Returns false if no message can be sent now.
bool DelaySchedule::send_next() {
  const auto wait_for = [this](const auto& positions, std::size_t first = 0) {
    state_.waits = true;
    const std::size_t end = std::min<std::size_t>(positions.size(), first + kReadAhead);
    for (std::size_t n = first; n < end; ++n) read_ahead(positions[n]);
    return false;
  };
  if (const auto again = lines().next(state_.now_steady, 1); !again.empty())
    return send_due(again.front()) || wait_for(lines().next(state_.now_steady, kReadAhead));
  // The messages that are due together share the commit of their decisions.
  while (due_.size() < (state_.leads ? kDecidedAhead : kReadAhead)) {
    const std::optional<Position> next = take_next_due();
    if (!next) break;
    due_.push_back(*next);
  }
  if (due_.empty()) return false;
  decide_ahead();
  if (decided_ == 0) return wait_for(due_);
  if (!send_due(due_.front())) return wait_for(due_) || wait_for(due_, decided_);
  due_.pop_front();
  --decided_;
  return true;
}

/// Returns false if the body is not in memory, if this node's bindings or leadership are in doubt,
/// if the leadership is about to move, or if the decision has not been committed.
bool DelaySchedule::send_due(Position p) {
  Outbox& outbox = state_.outbox();
  const TransferId id = state_.leads ? state_.ledger.failures(p).transfer_at(p) : TransferId{};
  const bool is_first_attempt = !sender_.lists(p);  // Otherwise a queue has refused it.
  DueBodies::Body body = is_first_attempt ? bodies_.open(p) : DueBodies::Body();
  if (!body.is_copy) body = {reader_.open(p), state_.side};
  const auto due = outbox.open(p, id, body.run, body.cursor);
  if (!due || state_.host.holds_back(state_.queue) || sender_.awaits_metadata()) return false;
  if (is_first_attempt) {
    bodies_.drop(p);
    const Held held = state_.held_of(due->message, p, 0, due->is_logged);
    state_.ready.take(*state_.ready.next_from(p));
    state_.ready_bytes -= held.body_bytes;
    sender_.keep(held, DeathReason::expired, MessageState::ready);
    if (state_.settings->remembers != 0) remember(due->message);
  }
  outbox.send_due(*due);
  return true;
}

Millis DelaySchedule::next_due(Millis now) const {
  if (!reader_.done() || state_.had_its_turn) return kNeverDue;
  Millis wait = kNeverDue;
  // A message that is already due needs no timer: a pump is scheduled, or an awaited answer or body
  // will schedule one.
  if (const DelayIndex::Entry* next = index_.first_in(DelayStage::waiting); next && due_.empty())
    wait = leaving_time(index_, *state_.settings, next->place) - state_.host.wall_ms();
  if (const auto at = lines().next_time()) wait = std::min(wait, *at - now);
  if (wait <= 0 && (state_.waits || under_way() >= kWindow)) wait = kNeverDue;
  if (const auto at = lines().next_slow_time(); at && !is_damaged() && !state_.settings->passive)
    wait = std::min(wait, *at - now);
  if (!remembered_.empty())
    wait = std::min(wait, remembered_.first_to_expire().at - state_.host.wall_ms());
  return wait == kNeverDue ? kNeverDue : now + std::clamp<Millis>(wait, 0, kClockCheck);
}

std::size_t DelaySchedule::memory_bytes() const {
  return sizeof *this + index_.memory_bytes() + bodies_.memory_bytes() + remembered_.memory_bytes();
}

void DelaySchedule::charge_memory() {
  if (MemoryAccount* account = state_.host.delayed_messages_account())
    charge_.set(*account, memory_bytes() + sender_.memory_bytes() + lines().memory_bytes() +
                              state_.ready.memory_bytes() + state_.ledger.repeats().memory_bytes());
}

void DelaySchedule::dispose(Remains& remains) {
  index_.dispose(remains);
  bodies_.dispose(remains);
  remembered_.dispose(remains);
  due_.clear();
  decided_ = 0;
  charge_.clear();
}

// ---- requests of operators ----------------------------------------------------------------------

std::optional<MessageView> DelaySchedule::open(Position p) {
  const DueBodies::Body body =
      bodies_.contains(p) ? bodies_.open(p) : DueBodies::Body{reader_.open(p), state_.side};
  state_.ledger.pager().set_spared(body.run == nullptr);
  if (body.run == nullptr) return std::nullopt;
  return body.message();
}

bool DelaySchedule::cancel(DelayPlace place) {
  const Position p = place.position();
  if (place.stage() != DelayStage::waiting || place.due_ms() <= state_.host.wall_ms() ||
      (p < inherited_end_ && place.due_ms() <= inherited_at_ms_ + kClockLead) ||
      state_.ledger.failures(p).is_decided())
    return false;
  bodies_.drop(p);
  Held held{};
  held.position = p;
  held.body_bytes = index_.take(place).body_bytes;
  held.persistent = held.logged = state_.ledger.logged(p);
  state_.ready.take(*state_.ready.next_from(p));
  state_.ready_bytes -= held.body_bytes;
  state_.take_out(held);
  ++state_.history().account.removed;
  state_.wants_pump = true;
  return true;
}

bool DelaySchedule::release(DelayPlace place) {
  if (place.stage() == DelayStage::released) return true;
  if (place.stage() == DelayStage::routing || place.due_ms() <= state_.host.wall_ms()) return false;
  codec::Returns returns = state_.ledger.failures(place.position());
  returns.count = 1;
  state_.ledger.set_failures(place.position(), std::move(returns));
  move_to(DelayStage::released, place);
  state_.wants_pump = true;
  return true;
}

// ---- keys that an exchange remembers after their messages have left -----------------------------

/// Stores the key as a message without a body, which stays after the original has been routed.
void DelaySchedule::remember(const MessageView& m) {
  if (state_.host.key_of(state_.queue, m) == MessageKey())
    return;  // it was here for its delay alone
  const BlockRef block = copy_record(m, {.set_flags = kRemembered, .without_content = true});
  to_remember_.emplace_back(block->bytes());
}

/// Appends this turn's keys to the log as one record.
void DelaySchedule::log_remembered() {
  const auto keys = std::exchange(to_remember_, {});
  if (keys.empty()) return;
  std::size_t bytes = 0;
  for (const std::string& key : keys) bytes += key.size();
  const PublishBatchRef batch(new PublishBatch(nullptr));
  batch->block = Block::make(bytes);
  std::vector<RecordRef> records;
  for (const std::string& key : keys) {
    records.push_back({batch->count++, static_cast<std::uint32_t>(batch->block->size())});
    std::memcpy(batch->block->append(key.size()), key.data(), key.size());
  }
  const Position first = state_.ledger.next();
  state_.add_run(*batch, records, /*deliverable=*/0, /*last=*/true);
  for (std::size_t i = 0; i < records.size(); ++i) {
    const MessageView m(batch->block->data() + records[i].offset);
    note(m, first + i);
    deduplicator_.note(m, first + i);
  }
  added_from(first);
  for (std::size_t i = 0; i < keys.size() && has_too_many_keys(); ++i) forget(remembered_.oldest());
}

/// A queue whose settings name no cache keeps its keys.
bool DelaySchedule::has_too_many_keys() const {
  const auto most = static_cast<std::uint64_t>(state_.settings->remembers);
  return most != 0 && remembered_.size() > most;
}

bool DelaySchedule::has_stale_key() const {
  return has_too_many_keys() ||
         (!remembered_.empty() && remembered_.first_to_expire().at <= state_.now_wall);
}

void DelaySchedule::forget(Position p) {
  state_.pay(kForgottenKeyCost);
  remembered_.remove(p);
  state_.ready.take(*state_.ready.next_from(p));
  if (state_.ledger.logged(p)) state_.persistent.sub(1, 0);
  state_.ledger.remove_range(p, p + 1, 0);
}

}  // namespace warren::broker
