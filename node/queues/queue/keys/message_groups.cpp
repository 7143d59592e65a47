#include "node/queues/queue/keys/message_groups.h"

#include <algorithm>
#include <utility>

#include "base/bound.h"
#include "node/message/group_key.h"

namespace warren::broker {

namespace {

/// A step is about the work of reading one key.
constexpr WorkUnits kKeyStepCost = 400;
constexpr Bound<Position> kKeysAtOnce{"read keys", 64, 1};

}  // namespace

MessageGroups::MessageGroups(Dispatcher& queue, Grouping grouping)
    : queue_(queue),
      state_(queue.state()),
      grouping_(std::move(grouping)),
      schedule_(std::make_unique<KeySchedule>(grouping_.window)),
      bodies_(state_.ledger) {}

void MessageGroups::restart() {
  const std::shared_ptr former =
      std::exchange(schedule_, std::make_unique<KeySchedule>(grouping_.window));
  const auto charge = std::make_shared<MemoryCharge>(std::move(charge_));
  state_.host.free_in_steps([former, charge, &budget = state_.host.turn_budget()] {
    const std::size_t most = budget.room_for(kKeyStepCost) + 1;
    budget.pay(static_cast<WorkUnits>(std::min(most, former->messages())) * kKeyStepCost);
    return former->free_some(most);
  });
  if (!is_reading_all()) wanted_end_ = 0;
  first_unread_ = first_unread_delivery_ = 1;
  woken_ = {};
  commits_ = {};
  appended_removals_ = 0;
}

void MessageGroups::note_moved(Position p, Place place) {
  if (p < first_unread_ || place.kind == Place::Kind::held)
    schedule_->move(p, place);
  else
    schedule_->remove(p, false);  // It must not overtake the unread messages of its key.
}

void MessageGroups::note_claimed(Position p, Place place) {
  if (p >= first_unread_) first_unread_delivery_ = std::min(first_unread_delivery_, p);
  note_moved(p, place);
}

void MessageGroups::note_ready(Range range) {
  if (range.first < first_unread_) woken_.push_back(range);
}

// ---- turns --------------------------------------------------------------------------------------

bool MessageGroups::take_steps(std::size_t steps) {
  // A pump makes progress even if the queue's other work has used the budget.
  static constexpr Bound<std::size_t> kAssuredSteps{"assured key steps", 256, 1};
  if (steps_ >= kAssuredSteps && !state_.has_time()) return false;
  state_.pay(static_cast<WorkUnits>(steps) * kKeyStepCost);
  steps_ += steps;
  return true;
}

void MessageGroups::begin_turn() { steps_ = 0; }

bool MessageGroups::prepare() {
  last_used_ = state_.host.steady_ms();
  if (!wake_ready() || !apply_commits()) return false;
  if (first_unread_delivery_ != kNowhere) {
    if (!read_deliveries()) return false;
    begins_at_ = state_.ledger.hurry();
  }
  if (begins_at_ <= state_.ledger.durable()) return true;
  state_.waits = true;
  return false;
}

void MessageGroups::end_turn() {
  const bool is_up_to_date = wake_ready() && apply_commits();
  note_appended();
  if (is_up_to_date && schedule_->awaits_commit()) hurry_commit();
  if (state_.ledger.failed()) wanted_end_ = 0;
  while (is_reading_all() && !state_.unready.is_settling()) {
    const Reading reading = read_more();
    if (reading == Reading::waits) break;
    if (reading == Reading::ended) wanted_end_ = 0;
  }
  bodies_.trim();
  stored_keys_.update_charge();
  if (MemoryAccount* account = state_.host.message_groups_account())
    charge_.set(*account, schedule_->memory_bytes());
}

bool MessageGroups::wake_ready() {
  while (!woken_.empty()) {
    if (!take_steps(1)) return false;
    Range& range = woken_.front();
    const Position p = schedule_->next_known(range.first).value_or(range.end);
    if (p >= range.end) {
      woken_.pop_front();
      continue;
    }
    range.first = p + 1;
    // A node may have claimed the message since.
    state_.ready.each_in(p, p + 1, [&](const Range&) { note_moved(p, {}); });
  }
  return true;
}

// ---- the log ------------------------------------------------------------------------------------

void MessageGroups::note_appended() {
  const std::uint64_t removals = schedule_->removals();
  if (std::exchange(appended_removals_, removals) != removals)
    commits_.push_back({state_.ledger.last_index(), removals});
}

bool MessageGroups::apply_commits() {
  constexpr std::size_t kAtOnce = 64;
  for (; !commits_.empty() && commits_.front().index <= state_.ledger.durable();
       commits_.pop_front())
    while (!schedule_->commit(commits_.front().removals, kAtOnce))
      if (!take_steps(kAtOnce)) return false;
  return true;
}

/// One commit is under way at a time, and the removals of all keys share the next one.
void MessageGroups::hurry_commit() {
  state_.waits = true;
  if (hurried_ > state_.ledger.durable()) return;
  hurried_ = state_.ledger.hurry();
  note_appended();
  state_.wants_pump |= hurried_ == 0;
}

// ---- reading keys -------------------------------------------------------------------------------

Position MessageGroups::first_held(Position from) const {
  Position first = kNowhere;
  for (const auto& [id, holder] : state_.unready.holders().all())
    holder.held.each_from(from, [&first](const Held& held) {
      first = std::min<Position>(first, held.position);
      return false;
    });
  return first;
}

/// Held messages are read wherever they are, because a former leader may have looked further ahead.
bool MessageGroups::read_deliveries() {
  while (state_.unready.withheld().next_from(first_unread_).end != 0 && !is_full())
    if (read_more() == Reading::waits) return false;
  for (;;) {
    first_unread_delivery_ = first_held(std::max(first_unread_delivery_, first_unread_));
    if (first_unread_delivery_ == kNowhere) return true;
    const Position end = first_unread_delivery_ + kKeysAtOnce;
    list_stretches({first_unread_delivery_, end});
    std::erase_if(stretches_, [](const Stretch& s) { return s.place.kind != Place::Kind::held; });
    first_unread_delivery_ = read_stretches(end);
    if (first_unread_delivery_ != end) return false;
  }
}

/// A queue leaves as much of the account to the others as it takes. The second half of the
/// account is for look-aheads of the usual size.
bool MessageGroups::is_full() const {
  constexpr std::size_t kLeastMessages = 256, kUsualMessages = 1 << 17;
  if (schedule_->messages() >= state_.ledger.options().look_ahead_messages) return true;
  const MemoryAccount* const account = state_.host.message_groups_account();
  if (account == nullptr || schedule_->messages() < kLeastMessages) return false;
  return (schedule_->messages() >= kUsualMessages && account->is_short()) ||
         2 * schedule_->memory_bytes() >= account->room() + charge_.bytes();
}

void MessageGroups::list_stretches(Range range) {
  using Kind = Place::Kind;
  stretches_.clear();
  std::uint64_t ready = 0;
  state_.ready.each_in(range.first, range.end, [&](const Range& r) {
    stretches_.push_back({r, {}});
    ready += r.end - r.first;
  });
  if (ready != range.end - range.first) {
    const auto holders = static_cast<WorkUnits>(state_.unready.holders().all().size());
    state_.pay(std::min(holders * kKeyStepCost / 8, kSliceOfWork / 4));
    state_.unready.each_in<MessageState::held, MessageState::retrying, MessageState::withheld>(
        range, [&](const Whereabouts& found) {
          const Kind kind = found.state == MessageState::held       ? Kind::held
                            : found.state == MessageState::retrying ? Kind::retrying
                                                                    : Kind::withheld;
          stretches_.push_back({found.range, {kind, found.owner}});
        });
  }
  std::ranges::sort(stretches_, {}, [](const Stretch& stretch) { return stretch.range.first; });
}

/// Requires: the queue's ReturnBacklog is empty.
MessageGroups::Reading MessageGroups::read_more() {
  if (first_unread_ >= state_.ledger.next() || is_full()) return Reading::ended;
  if (!take_steps(1)) return Reading::waits;
  const RunTable& runs = state_.ledger.runs();
  const std::uint64_t id = runs.find(first_unread_, cursor_.run_id);
  const Position first =
      runs.valid(id) ? std::max<Position>(first_unread_, runs.at(id).first) : state_.ledger.next();
  const Position end = std::min(first + kKeysAtOnce, state_.ledger.next());
  list_stretches({first, end});
  const std::size_t known = schedule_->messages();
  first_unread_ = read_stretches(end);
  return first_unread_ == end || schedule_->messages() != known ? Reading::advanced
                                                                : Reading::waits;
}

Position MessageGroups::read_stretches(Position end) {
  for (const auto& [range, place] : stretches_)
    for (Position p = range.first; p < range.end; ++p) {
      if (!take_steps(1)) return p;
      const auto message = read_key(p);
      state_.waits |= !message;
      if (!message) return p;
      schedule_->add(*message, place);
      if (place.kind != Place::Kind::held) tally_.count(p, !message->key.empty());
    }
  return end;
}

std::optional<KeySchedule::Message> MessageGroups::read_key(Position p) {
  constexpr std::size_t kPropertyBytesPerStep = 256;
  const RunTable& runs = state_.ledger.runs();
  cursor_.run_id = runs.find(p, cursor_.run_id);
  const Run& run = runs.at(cursor_.run_id);
  if (!run.block)
    if (const auto stored = stored_keys_.find(run, p)) return stored;
  if (bodies_.open(cursor_, p, ScatteredReads::Neighbours::many) == nullptr) return std::nullopt;
  const MessageView m(run.block->data() + run.base + cursor_.offset);
  take_steps((m.record_size() - m.body_size()) / kPropertyBytesPerStep);
  return KeySchedule::Message{p, group_key(m, grouping_.by, key_bytes_), state_.level_at(run, p),
                              static_cast<Millis>(m.timestamp_ms())};
}

// ---- operators ----------------------------------------------------------------------------------

void MessageGroups::read_all() {
  last_used_ = state_.host.steady_ms();
  wanted_end_ = state_.ledger.next();
  state_.wants_pump |= is_reading_all();
}

bool MessageGroups::review() {
  constexpr Millis kUnusedMs = 60'000;
  if (state_.host.steady_ms() - last_used_ >= kUnusedMs && !is_reading_all()) {
    bodies_.drop_all();
    if (first_unread_ != 1 && state_.unready.holders().all().empty()) restart();
  }
  return queue_.consumers().any_listed() && state_.gate.is_open() && !state_.ready.empty() &&
         first_unread_ < state_.ledger.next() && !is_full();
}

}  // namespace warren::broker
