#include "node/queues/queue/delay_schedule.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "node/message/copy_record.h"

namespace warren::broker {

namespace {

constexpr std::uint64_t kWindow = Transfers::kKept;  // in flight; a new leader would resend them
constexpr std::uint32_t kStepsPerPump = 32;          // two per message; a turn runs several pumps
constexpr std::uint32_t kKeysPerPump = 256;          // expired keys that are forgotten
constexpr std::size_t kReadAhead = 64;               // due messages whose bodies are read together
constexpr Millis kClockCheck = 10'000;               // the wall clock may be set

}  // namespace

void DelaySchedule::note(const MessageView& m, Position p) {
  if (state_.settings->deduplicates && (m.flags() & kRemembered) != 0)
    remembered_.add(p, state_.host.due_ms(state_.queue, m));
  else
    index_.push({state_.host.due_ms(state_.queue, m), p});
}

void DelaySchedule::added_from(Position first) {
  if (index_.empty() || index_.front().position >= first) state_.wants_pump = true;
}

void DelaySchedule::pump() {
  const std::uint64_t in_doubt = state_.ledger.removals_in_doubt();
  std::uint32_t forgotten = 0;
  for (; forgotten < kKeysPerPump && !remembered_.empty() &&
         remembered_.first_to_expire().at <= state_.now_wall;
       ++forgotten)
    forget(remembered_.first_to_expire().position);
  state_.wants_pump |= forgotten == kKeysPerPump;
  std::uint32_t steps = 0;
  for (; steps < kStepsPerPump && sender_.under_way() + in_doubt < kWindow; ++steps) {
    for (; steps < kStepsPerPump && due_.size() < kReadAhead && !index_.empty() &&
           index_.front().at <= state_.now_wall;
         ++steps)
      due_.push_back(index_.pop().position);
    if (due_.empty()) break;
    if (!send_due(due_.front())) {
      state_.waits = true;
      for (const Position p : due_)
        state_.ledger.open(state_.side, p);  // asks for those that are not here
      break;
    }
    due_.pop_front();
  }
  state_.waits |=
      in_doubt != 0 && sender_.under_way() + in_doubt >= kWindow;  // else answers end it
  log_remembered();
  state_.wants_pump |= steps >= kStepsPerPump;
}

/// Returns false if the body is not in memory, if this node's bindings or leadership are in doubt,
/// or if the leadership is about to move.
bool DelaySchedule::send_due(Position p) {
  const bool again = sender_.lists(p);  // a queue had refused it
  const Run* run = reader_.open(p);
  if (run == nullptr || !state_.ledger.may_leave(*run) || state_.host.holds_back(state_.queue) ||
      sender_.awaits_metadata())
    return false;
  const BlockRef block = run->block;
  const MessageView m(block->data() + run->base + state_.side.offset);
  if (!again) {
    const Held held = state_.held_of(m, p, 0, run->logged());
    state_.ready.take(*state_.ready.next_from(p));
    state_.ready_bytes -= held.body_bytes;
    sender_.keep(held, DeathReason::expired);
    if (state_.settings->remembers != 0) remember(m);
  }
  sender_.send_kept({0, p, m, &block, false, 0});
  return true;
}

Millis DelaySchedule::next_due(Millis now) const {
  if (!reader_.done()) return kNeverDue;
  Millis wait = kNeverDue;
  // A message that is already due needs no timer: a pump is scheduled, or an awaited answer or body
  // will schedule one.
  if (!index_.empty() && due_.empty()) wait = index_.front().at - state_.host.wall_ms();
  if (wait <= 0 && (state_.waits || sender_.under_way() >= kWindow)) wait = kNeverDue;
  if (!remembered_.empty())
    wait = std::min(wait, remembered_.first_to_expire().at - state_.host.wall_ms());
  return wait == kNeverDue ? kNeverDue : now + std::clamp<Millis>(wait, 0, kClockCheck);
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
  while (remembered_.size() > static_cast<std::uint64_t>(state_.settings->remembers))
    forget(remembered_.oldest());
}

void DelaySchedule::forget(Position p) {
  remembered_.remove(p);
  state_.ready.take(*state_.ready.next_from(p));
  if (state_.ledger.logged(p)) state_.persistent.sub(1, 0);
  state_.ledger.remove_range(p, p + 1, 0);
}

}  // namespace warren::broker
