// Removes the messages that have expired or exceed the length limit.
#include "node/queues/queue/departures.h"

#include <algorithm>

#include "node/queues/queue/unready/unready_messages.h"

namespace warren::broker {

namespace {

bool exceeds(std::uint64_t value, const std::optional<std::int64_t>& limit) {
  return limit && *limit >= 0 && value > static_cast<std::uint64_t>(*limit);
}

}  // namespace

bool never_fits(const QueueSettings& settings, std::uint64_t body_bytes) {
  return settings.overflow != Overflow::drop_head && exceeds(body_bytes, settings.max_length_bytes);
}

void Departures::note_arrivals(std::size_t count) {
  constexpr std::size_t kMostCounted = 2048;
  state_.late_arrivals = static_cast<std::uint32_t>(std::min(state_.late_arrivals + count, kMostCounted));
}

bool Departures::may_have_due_messages() const {
  if (state_.ready.empty() || state_.settings->passive) return false;
  if (state_.departures_behind) return true;
  const bool has_news = state_.wants_pump || state_.waits;
  if (has_news && state_.settings->overflow == Overflow::drop_head && over_length(0, 0)) return true;
  return ttl_active() && (has_news || head_expiry_ <= state_.host.wall_ms());
}

bool Departures::may_depart() {
  if (state_.has_time()) return true;
  if (state_.late_arrivals == 0) return false;
  --state_.late_arrivals;
  return true;
}

Millis Departures::expiry(const MessageView& m) const {
  std::uint64_t ttl = m.expiration_ms();
  if (state_.settings->message_ttl_ms)
    ttl = std::min(ttl, static_cast<std::uint64_t>(
                            std::max<std::int64_t>(0, *state_.settings->message_ttl_ms)));
  const std::uint64_t since = m.timestamp_ms();
  if (ttl == kNoExpiration || ttl >= static_cast<std::uint64_t>(kNeverDue) ||
      since >= static_cast<std::uint64_t>(kNeverDue) - ttl)
    return kNeverDue;
  return static_cast<Millis>(since + ttl);
}

bool Departures::expired(const MessageView& m, Position p) const {
  const Millis at = expiry(m);
  if (at == kNeverDue) return false;
  // A message with a TTL of 0 is still delivered to a consumer that is already waiting.
  if (at == static_cast<Millis>(m.timestamp_ms())) return p < fresh_from_;
  return state_.now_wall >= at;
}

Departures::Step Departures::expire_heads() {
  Step result = Step::done;
  head_expiry_ = kNeverDue;
  state_.is_expiring = true;
  for (unsigned level = state_.ready.levels(); level-- > 0;) {
    while (!state_.ready.level_empty(level)) {
      const ReadyIndex::Head head = state_.ready.head_of(level);
      auto& [known_head, known_expiry] = known_expiries_[level];
      if (known_head == head.first && known_expiry > state_.now_wall) {
        head_expiry_ = std::min(head_expiry_, known_expiry);
        break;
      }
      Cursor& cursor = state_.cursor_of(level);
      const Run* run = state_.ledger.open(cursor, head.first);
      state_.ledger.pager().read_ahead();
      if (run == nullptr) {
        state_.waits = true;
        result = Step::waits;
        break;
      }
      const MessageView m(run->block->data() + run->base + cursor.offset);
      if (!expired(m, head.first)) {
        const Millis at = expiry(m);
        if (at > state_.now_wall) head_expiry_ = std::min(head_expiry_, at);
        if (at != static_cast<Millis>(m.timestamp_ms())) known_head = head.first, known_expiry = at;
        break;
      }
      if (!dead_letters_.has_room()) return Step::waits;
      if (!may_depart()) return Step::bound;
      bury_ready(head, *run, cursor, DeathReason::expired);
    }
  }
  state_.is_expiring = result != Step::done;
  return result;
}

bool Departures::is_behind() const {
  return (ttl_active() && (state_.is_expiring || head_expiry_ <= state_.host.wall_ms())) ||
         (state_.settings->overflow == Overflow::drop_head && over_length(0, 0));
}

Millis Departures::next_expiry(Millis now) const {
  if (head_expiry_ == kNeverDue || !ttl_active() || state_.ready.empty()) return kNeverDue;
  return now + std::max<Millis>(0, head_expiry_ - state_.host.wall_ms());
}

bool Departures::over_length(std::uint64_t extra_count, std::uint64_t extra_bytes) const {
  extra_count += state_.unready.count<MessageState::retrying>();  // messages awaiting a retry count towards the length
  if (dead_letters_.at_least_once() &&
      state_.settings->overflow != Overflow::drop_head) {  // dropping would free no room
    const Tally kept = dead_letters_.without_excess();
    extra_count += kept.count;
    extra_bytes += kept.bytes;
  }
  // The size of the withheld messages is not known, and clients may hold them.
  const bool knows_bytes =
      state_.unready.count<MessageState::withheld>() == 0 || state_.settings->overflow != Overflow::drop_head;
  return exceeds(state_.ready.count() + extra_count, state_.settings->max_length) ||
         (knows_bytes &&
 exceeds(state_.ready_bytes + extra_bytes, state_.settings->max_length_bytes));
}

Departures::Step Departures::enforce_length() {
  if (state_.settings->overflow != Overflow::drop_head) return Step::done;
  while (!state_.ready.empty() && over_length(0, 0)) {
    const ReadyIndex::Head head = state_.ready.head();
    Cursor& cursor = state_.cursor_of(head.level);
    const Run* run = state_.ledger.open(cursor, head.first);
    state_.ledger.pager().read_ahead();
    if (run == nullptr) {
      state_.waits = true;
      return Step::waits;
    }
    if (!dead_letters_.has_room()) return Step::waits;
    if (!may_depart()) return Step::bound;
    bury_ready(head, *run, cursor, DeathReason::maxlen);
  }
  return Step::done;
}

Departures::Returning Departures::returning(const Consumers& consumers) const {
  Returning together;
  together.limited = !state_.quorum && state_.unready.count<MessageState::withheld>() == 0 && state_.settings->overflow == Overflow::drop_head &&
                     (state_.settings->max_length || state_.settings->max_length_bytes);
  if (!together.limited || state_.groups) return together;
  together.awaited.count = consumers.capacity(std::min(state_.ready.count(), state_.gate.room()));
  if (together.awaited.count != 0) together.awaited.bytes = state_.ready_bytes;
  return together;
}

/// Drops the oldest messages, whether ready or just returned, until the queue is within its limit.
/// Their sizes are known without reading bodies from disc.
void Departures::drop_beyond_length(Returning& together) {
  const auto beyond = [&] {
    return exceeds(state_.ready.count() + state_.unready.count<MessageState::retrying>() - together.awaited.count,
                   state_.settings->max_length) ||
           exceeds(state_.ready_bytes - together.awaited.bytes, state_.settings->max_length_bytes);
  };
  if (together.messages.empty() || !beyond()) return;
  auto& messages = together.messages;
  std::sort(messages.begin(), messages.end(),
            [](const Held& a, const Held& b) { return a.position < b.position; });
  while (!state_.ready.empty() && beyond()) {
    const ReadyIndex::Head head = state_.ready.head();
    const auto found =
        std::lower_bound(messages.begin(), messages.end(), head.first,
                         [](const Held& held, Position p) { return held.position < p; });
    if (found == messages.end() || found->position != head.first)
      return;  // other heads are dropped at the end of the turn
    state_.ready.consume(head, 1);
    state_.ready_bytes -= found->body_bytes;
    state_.settings->dead_letter_exchange ? dead_letters_.keep(*found, DeathReason::maxlen, MessageState::ready)
                                          : dead_letters_.bury(*found, DeathReason::maxlen, MessageState::ready);
  }
  state_.wants_pump = true;
}

void Departures::bury_ready(const ReadyIndex::Head& at, const Run& run, const Cursor& cursor,
                           DeathReason reason) {
  const Held held = state_.held_of(MessageView(run.block->data() + run.base + cursor.offset),
                                   at.first, at.level, run.logged());
  // The message leaves the ready set first, because dead-lettering may publish to this same queue.
  state_.ready.take(at);
  state_.ready_bytes -= held.body_bytes;
  dead_letters_.bury(held, reason, MessageState::ready);
}

std::vector<RecordRef> Departures::admit(PublishBatch& batch, std::span<const RecordRef> records,
                                         const Consumers& consumers, std::vector<RecordRef>& dying) {
  std::vector<RecordRef> admitted;
  admitted.reserve(records.size());
  // Messages that consumers take at once do not count towards the limit, because they are delivered
  // within this turn. With message groups, a consumer that has room may still get none.
  const std::uint64_t room =
      state_.groups ? 0 : consumers.capacity(std::min(state_.ready.count() + records.size(), state_.gate.room()));
  std::uint64_t bytes = 0;
  for (const RecordRef& ref : records) {
    const MessageView m(batch.block->data() + ref.offset);
    const std::uint64_t waiting = state_.ready.count() + admitted.size();
    const bool taken = waiting < room;
    // A classic queue checks its limits before it looks for a consumer.
    const bool full =
        taken ? !state_.quorum && (exceeds(1, state_.settings->max_length) ||
                                   exceeds(m.body_size(), state_.settings->max_length_bytes))
              : over_length(admitted.size() + 1 - room, 0) || over_length(0, bytes + m.body_size());
    if (!full) {
      admitted.push_back(ref);
      if (!taken) bytes += m.body_size();
      continue;
    }
    batch.reject(ref.number, state_.queue.def().uid, RefusalReason::maxlen);
    if (state_.settings->overflow == Overflow::reject_publish_dlx &&
        state_.settings->dead_letter_exchange)
      dying.push_back(ref);
  }
  if (!dying.empty() && dead_letters_.bury_refused(batch, dying)) dying.clear();
  return admitted;
}

bool Departures::has_room_for(const Tally& messages, const Consumers& consumers) const {
  const QueueSettings& settings = *state_.settings;
  if (settings.overflow == Overflow::drop_head) return true;
  const std::uint64_t all = state_.ready.count() + messages.count;
  const std::uint64_t taken = state_.groups ? 0 : consumers.capacity(std::min(all, state_.gate.room()));
  if (taken < all) return !over_length(messages.count - taken, 0) && !over_length(0, messages.bytes);
  return state_.quorum ||
         (!exceeds(1, settings.max_length) && !exceeds(messages.bytes / messages.count, settings.max_length_bytes));
}

std::vector<RecordRef> Departures::admit_restored(PublishBatch& batch, std::span<const RecordRef> records,
                                                  RestoreMark mark) {
  std::size_t fitting = 0;
  for (std::uint64_t bytes = 0; fitting < records.size(); ++fitting) {
    bytes += MessageView(batch.block->data() + records[fitting].offset).body_size();
    if (lacks_room_for_restored(fitting + 1, bytes)) break;
  }
  if (fitting == records.size() || restored(mark).find_live() == RestoredMessages::Live::none)
    return {records.begin(), records.end()};
  batch.reject(records.subspan(fitting), state_.queue.def().uid, RefusalReason::maxlen);
  return {records.begin(), records.begin() + static_cast<std::ptrdiff_t>(fitting)};
}

bool Departures::lacks_room_for_restored(std::uint64_t count, std::uint64_t bytes) const {
  const Tally delivered = state_.unready.unacknowledged();
  // The size of the withheld messages is not known.
  if (state_.unready.count<MessageState::withheld>() != 0 && state_.settings->max_length_bytes) return true;
  return over_length(count + delivered.count + state_.unready.count<MessageState::withheld>(), bytes + delivered.bytes);
}

RestoredMessages& Departures::restored(RestoreMark mark) {
  if (!restored_ || restored_->mark() != mark) restored_ = std::make_unique<RestoredMessages>(state_, mark);
  return *restored_;
}

void Departures::pump_restored() {
  if (!restored_) [[likely]] return;
  const bool is_empty = state_.ready.empty() && state_.unready.unacknowledged().count == 0;
  is_empty ? restored_.reset() : restored_->pump();
}

}  // namespace warren::broker
