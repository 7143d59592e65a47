// What leaves a queue without being consumed: expired, over the length limit, rejected.
#include "node/queues/queue/dispatcher.h"

#include <algorithm>

namespace warren::broker {

namespace {

bool exceeds(std::uint64_t value, const std::optional<std::int64_t>& limit) {
  return limit && *limit >= 0 && value > static_cast<std::uint64_t>(*limit);
}

}  // namespace

Millis Dispatcher::expiry(const MessageView& m) const {
  std::uint64_t ttl = m.expiration_ms();
  if (settings_->message_ttl_ms)
    ttl = std::min(ttl, static_cast<std::uint64_t>(std::max<std::int64_t>(0, *settings_->message_ttl_ms)));
  const std::uint64_t since = m.timestamp_ms();
  if (ttl == kNoExpiration || ttl >= static_cast<std::uint64_t>(kNever) ||
      since >= static_cast<std::uint64_t>(kNever) - ttl)
    return kNever;
  return static_cast<Millis>(since + ttl);
}

bool Dispatcher::expired(const MessageView& m, Position p) const {
  const Millis at = expiry(m);
  if (at == kNever) return false;
  // A message that may not wait at all goes to a consumer that waits for it.
  if (at == static_cast<Millis>(m.timestamp_ms())) return p < fresh_from_;
  return now_wall_ >= at;
}

Dispatcher::Step Dispatcher::expire_heads() {
  Step result = Step::done;
  head_expiry_ = kNever;
  for (unsigned level = ready_.levels(); level-- > 0;) {
    while (!ready_.level_empty(level)) {
      if (departed_ >= kBuryPerPump) return Step::bound;
      const ReadyIndex::Head head = ready_.head_of(level);
      Cursor& cursor = cursors_[level];
      const Run* run = ledger_.open(cursor, head.first);
      ledger_.pager().read_ahead();
      if (run == nullptr) {
        waits_ = true;
        result = Step::waits;
        break;
      }
      const MessageView m(run->block->data() + run->base + cursor.offset);
      if (!expired(m, head.first)) {
        if (const Millis at = expiry(m); at > now_wall_) head_expiry_ = std::min(head_expiry_, at);
        break;
      }
      if (!may_bury()) return Step::waits;
      bury_head(head, *run, cursor, DeathReason::expired);
    }
  }
  return result;
}

bool Dispatcher::over_length(std::uint64_t extra_count, std::uint64_t extra_bytes) const {
  extra_count += resting();  // they are in nobody's hands yet (QUE-14)
  if (keeps_dead_letters()) {
    extra_count += dying_.size();
    extra_bytes += dying_bytes_;
  }
  return exceeds(ready_.count() + extra_count, settings_->max_length) ||
         exceeds(ready_bytes_ + extra_bytes, settings_->max_length_bytes);
}

Dispatcher::Step Dispatcher::enforce_length() {
  if (settings_->overflow != Overflow::drop_head) return Step::done;
  while (!ready_.empty() && over_length(0, 0)) {
    if (departed_ >= kBuryPerPump) return Step::bound;
    const ReadyIndex::Head head = ready_.head();
    Cursor& cursor = cursors_[head.level];
    const Run* run = ledger_.open(cursor, head.first);
    ledger_.pager().read_ahead();
    if (run == nullptr) {
      waits_ = true;
      return Step::waits;
    }
    if (!may_bury()) return Step::waits;
    bury_head(head, *run, cursor, DeathReason::maxlen);
  }
  return Step::done;
}

Dispatcher::Returning Dispatcher::returning() const {
  Returning together;
  together.limited = !quorum_ && settings_->overflow == Overflow::drop_head &&
                     (settings_->max_length || settings_->max_length_bytes);
  if (!together.limited) return together;
  together.awaited.count = consumers_.capacity(ready_.count());
  if (together.awaited.count != 0) together.awaited.bytes = ready_bytes_;
  return together;
}

/// The oldest go first, wherever they were. Their bodies may be on disc; what each takes away is known without them.
void Dispatcher::drop_beyond_length(Returning& together) {
  const auto beyond = [&] {
    return exceeds(ready_.count() + resting() - together.awaited.count, settings_->max_length) ||
           exceeds(ready_bytes_ - together.awaited.bytes, settings_->max_length_bytes);
  };
  if (together.messages.empty() || !beyond()) return;
  auto& messages = together.messages;
  std::sort(messages.begin(), messages.end(), [](const Held& a, const Held& b) { return a.position < b.position; });
  while (!ready_.empty() && beyond()) {
    const ReadyIndex::Head head = ready_.head();
    const auto found = std::lower_bound(messages.begin(), messages.end(), head.first,
                                        [](const Held& held, Position p) { return held.position < p; });
    if (found == messages.end() || found->position != head.first) return;  // another one: at the end of the turn
    ready_.consume(head, 1);
    ready_bytes_ -= found->body_bytes;
    settings_->dead_letter_exchange ? keep_dying(*found, DeathReason::maxlen) : bury(*found, DeathReason::maxlen);
  }
  wants_pump_ = true;
}

void Dispatcher::count_death(DeathReason reason) {
  QueueCounters& all = counters();
  Deaths& deaths = !settings_->dead_letter_exchange ? all.dropped : keeps_dead_letters() ? all.kept : all.dead_lettered;
  ++deaths[reason];
}

void Dispatcher::bury_head(const ReadyIndex::Head& head, const Run& run, const Cursor& cursor,
                           DeathReason reason) {
  const BlockRef block = run.block;
  const MessageView m(block->data() + run.base + cursor.offset);
  const bool persistent = run.logged() && (all_kept_ || m.persistent());
  const std::uint64_t body = m.body_size();
  ++departed_;
  // Out of the ready messages first: the host may publish to this very queue in between.
  ready_.consume(head, 1);
  ready_bytes_ -= body;
  if (keeps_dead_letters()) {
    Held held = held_of(m, head.first, head.level);
    held.logged = run.logged();
    held.persistent = persistent;
    return keep_dying(held, reason);
  }
  if (persistent) persistent_.sub(1, body);
  count_death(reason);
  if (settings_->dead_letter_exchange) {
    dead_letter({0, head.first, m, &block, head.returned, ledger_.failures(head.first)}, reason);
  }
  ledger_.remove(head.first, static_cast<std::uint32_t>(body));
}

void Dispatcher::bury(const Held& held, DeathReason reason) {
  const Position p = held.position;
  if (keeps_dead_letters()) {
    if (leading_ && settings_->marks_dead && reason != DeathReason::expired)  // the next leader sees that by itself
      ledger_.set_failures(p, codec::Returns::of_dead(ledger_.failures(p), reason == DeathReason::delivery_limit, held.body_bytes));
    return keep_dying(held, reason);
  }
  if (settings_->dead_letter_exchange) {
    const Run* run = ledger_.open(side_, p);
    if (run == nullptr) {
      keep_dying(held, reason);
      waits_ = true;
      return;
    }
    const BlockRef block = run->block;
    const MessageView m(block->data() + run->base + side_.offset);
    dead_letter({0, p, m, &block, true, ledger_.failures(p)}, reason);
  }
  count_death(reason);
  take_out(held);
}

/// At most once. In one place the removal reaches the disc with what the dead letter becomes.
void Dispatcher::dead_letter(const Delivery& d, DeathReason reason) {
  if (!leading_) return host_.dead_letter(queue_, d, reason);
  leading_->departures.push_back({kNotLogged, d.position, *d.block, d.message, d.redelivered, d.delivery_count, reason});
  wants_pump_ = true;  // a message that was never logged leaves no record that would ask for it
}

void Dispatcher::log_departures() {
  if (!leading_ || leading_->departures.empty() || leading_->departures.back().index != kNotLogged) return;
  const bool durable = ledger_.hurry() == 0;
  const LogIndex index = ledger_.last_index();
  auto& all = leading_->departures.own();
  for (auto at = all.rbegin(); at != all.rend() && at->index == kNotLogged; ++at) at->index = index;
  if (durable) send_departures(index);
}

/// Of a leader in doubt. Refusals leave no record, so one is made: without its commit there is no refusal and no dead letter,
/// and the next leader gets the publish again. Gives the index to wait for; 0 = there are none.
LogIndex Dispatcher::log_refusals() {
  if (!leading_ || leading_->departures.empty()) return 0;
  if (const Departure& last = leading_->departures.back(); last.position != 0 || last.index != kNotLogged) return 0;
  const LogIndex index = ledger_.hurry(/*anyway=*/true);
  log_departures();
  return index;
}

void Dispatcher::send_departures(LogIndex durable) {
  if (!leading_) return;
  auto& all = leading_->departures;
  while (!all.empty() && all.front().index != kNotLogged && all.front().index <= durable) {
    const Departure gone = std::move(all.front());
    all.pop_front();  // the host may publish to this very queue
    wants_pump_ = true;       // which may have waited for room
    host_.dead_letter(queue_, {0, gone.position, gone.message, &gone.block, gone.redelivered, gone.failures}, gone.reason);
  }
}

/// The end of a message that was held or dying.
void Dispatcher::take_out(const Held& held) {
  if (held.persistent) persistent_.sub(1, held.body_bytes);
  ledger_.remove(held.position, held.body_bytes);
}

void Dispatcher::keep_dying(const Held& held, DeathReason reason) {
  dying_bytes_ += held.body_bytes;
  dying_.emplace(Position{held.position}, Dying{held, reason});
  if (!keeps_dead_letters()) return;
  count_death(reason);
  unsent_.insert(held.position);
  wants_pump_ = true;
}

void Dispatcher::settings_changed(bool new_lease) {
  if (new_lease) last_used_ = host_.steady_ms();
  wants_pump_ = true;
  unsent_.clear();
  unsent_later_.reset();
  if (!keeps_dead_letters()) return;
  for (const auto& [p, dying] : dying_)
    if (!dying.asked) unsent_.insert(p);
}

std::map<Position, Dispatcher::Dying>::iterator Dispatcher::forget_dying(std::map<Position, Dying>::iterator it) {
  dying_bytes_ -= it->second.held.body_bytes;
  asked_ -= it->second.asked;
  return dying_.erase(it);
}

/// At-least-once: a window is under way, oldest first; who fails makes room for others meanwhile.
void Dispatcher::bury_kept() {
  while (unsent_later_ && unsent_later_->front().at <= now_steady_) {
    unsent_.insert(unsent_later_->pop().position);
    if (unsent_later_->empty()) unsent_later_.reset();
  }
  if (!unsent_.empty() && host_.holds_back(queue_)) return;
  std::uint32_t waiting = 0;  // for their bodies
  for (auto at = unsent_.begin(); at != unsent_.end() && asked_ + waiting < kDeadLetterWindow;) {
    const Position p = *at;
    const Run* run = ledger_.open(side_, p);
    if (run == nullptr || !ledger_.may_leave(*run)) {  // another leader may have delivered it
      waits_ = true;
      ++waiting;
      ++at;
      continue;
    }
    at = unsent_.erase(at);
    Dying& dying = dying_.at(p);
    dying.asked = true;
    ++asked_;
    const BlockRef block = run->block;
    const MessageView m(block->data() + run->base + side_.offset);
    host_.dead_letter_kept(queue_, {0, p, m, &block, true, ledger_.failures(p)}, dying.reason);
  }
}

void Dispatcher::on_dead_letter(Position p, bool accepted) {
  const auto it = dying_.find(p);
  if (it == dying_.end() || !it->second.asked) return;
  wants_pump_ = true;
  if (accepted) {
    const Held held = it->second.held;
    ++counters().dead_letter_confirmed;
    forget_dying(it);
    return take_out(held);
  }
  Dying& dying = it->second;
  dying.asked = false;
  --asked_;
  if (!delays() && !keeps_dead_letters()) return;  // the policy changed meanwhile: it goes at most once
  constexpr std::uint8_t kDoublings = 6;
  const Millis wait = kDeadLetterRetry << dying.failed_times;
  if (delays() != nullptr) {
    delays()->index.push({host_.wall_ms() + wait, p});
  } else {
    if (!unsent_later_) unsent_later_ = std::make_unique<DueIndex>();
    unsent_later_->push({host_.steady_ms() + wait, p});
  }
  if (dying.failed_times < kDoublings) ++dying.failed_times;
}

void Dispatcher::bury_waiting() {
  std::uint32_t looked = 0;
  for (auto it = dying_.begin(); it != dying_.end() && departed_ < kBuryPerPump && may_bury();) {
    if (++looked > ledger_.options().read_ahead_entries) break;
    if (it->second.asked) {  // the policy changed meanwhile
      ++it;
      continue;
    }
    if (ledger_.open(side_, it->first) == nullptr) {
      waits_ = true;
      ++it;
      continue;
    }
    const Dying dying = it->second;
    it = forget_dying(it);
    bury(dying.held, dying.reason);
    ++departed_;
    looked = 0;
  }
}

std::vector<RecordRef> Dispatcher::admit(PublishBatch& batch, std::span<const RecordRef> records) {
  std::vector<RecordRef> admitted;
  admitted.reserve(records.size());
  // What consumers take at once does not count: they are served in this turn, before anybody looks.
  const std::uint64_t room = consumers_.capacity(ready_.count() + records.size());
  std::uint64_t bytes = 0;
  for (const RecordRef& ref : records) {
    const MessageView m(batch.block->data() + ref.offset);
    const std::uint64_t waiting = ready_.count() + admitted.size();
    const bool taken = waiting < room;
    // A classic queue looks at its limits before it looks for a consumer.
    const bool full = taken ? !quorum_ && (exceeds(1, settings_->max_length) ||
                                           exceeds(m.body_size(), settings_->max_length_bytes))
                            : over_length(admitted.size() + 1 - room, 0) || over_length(0, bytes + m.body_size());
    if (!full) {
      admitted.push_back(ref);
      if (!taken) bytes += m.body_size();
      continue;
    }
    batch.reject(ref.number);
    if (settings_->overflow == Overflow::reject_publish_dlx && settings_->dead_letter_exchange) {
      count_death(DeathReason::maxlen);
      const Delivery d{0, 0, m, &batch.block, false, 0};
      if (ledger_.may_leave()) host_.dead_letter(queue_, d, DeathReason::maxlen);
      else if (leading_->departures.size() < kDepartures) dead_letter(d, DeathReason::maxlen);
    }
  }
  return admitted;
}

}  // namespace warren::broker
