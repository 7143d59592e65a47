// What leaves a queue without being consumed: expired, over the length limit, rejected.
#include <algorithm>
#include <utility>

#include "node/queues/queue/dispatcher.h"

namespace warren::broker {

namespace {

bool exceeds(std::uint64_t value, const std::optional<std::int64_t>& limit) {
  return limit && *limit >= 0 && value > static_cast<std::uint64_t>(*limit);
}

}  // namespace

Millis Dispatcher::expiry(const MessageView& m) const {
  std::uint64_t ttl = m.expiration_ms();
  if (settings_->message_ttl_ms)
    ttl = std::min(
        ttl, static_cast<std::uint64_t>(std::max<std::int64_t>(0, *settings_->message_ttl_ms)));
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
  if (keeps_dead_letters() &&
      settings_->overflow != Overflow::drop_head) {  // dropping more would make no room
    extra_count += dying_count();
    extra_bytes += dying_bytes();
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

/// The oldest go first, wherever they were. Their bodies may be on disc; what each takes away is
/// known without them.
void Dispatcher::drop_beyond_length(Returning& together) {
  const auto beyond = [&] {
    return exceeds(ready_.count() + resting() - together.awaited.count, settings_->max_length) ||
           exceeds(ready_bytes_ - together.awaited.bytes, settings_->max_length_bytes);
  };
  if (together.messages.empty() || !beyond()) return;
  auto& messages = together.messages;
  std::sort(messages.begin(), messages.end(),
            [](const Held& a, const Held& b) { return a.position < b.position; });
  while (!ready_.empty() && beyond()) {
    const ReadyIndex::Head head = ready_.head();
    const auto found =
        std::lower_bound(messages.begin(), messages.end(), head.first,
                         [](const Held& held, Position p) { return held.position < p; });
    if (found == messages.end() || found->position != head.first)
      return;  // another one: at the end of the turn
    ready_.consume(head, 1);
    ready_bytes_ -= found->body_bytes;
    settings_->dead_letter_exchange ? keep_dying(*found, DeathReason::maxlen)
                                    : bury(*found, DeathReason::maxlen);
  }
  wants_pump_ = true;
}

void Dispatcher::count_death(DeathReason reason) {
  QueueCounters& all = counters();
  Deaths& deaths = !settings_->dead_letter_exchange ? all.dropped
                   : keeps_dead_letters()           ? all.kept
                                                    : all.dead_lettered;
  ++deaths[reason];
}

void Dispatcher::bury_head(const ReadyIndex::Head& head, const Run& run, const Cursor& cursor,
                           DeathReason reason) {
  Held held =
      held_of(MessageView(run.block->data() + run.base + cursor.offset), head.first, head.level);
  held.logged = run.logged();
  held.persistent &= held.logged;
  ++departed_;
  // Out of the ready messages first: the host may publish to this very queue in between.
  ready_.consume(head, 1);
  ready_bytes_ -= held.body_bytes;
  bury(held, reason);
}

void Dispatcher::bury(const Held& held, DeathReason reason) {
  const Position p = held.position;
  if (!settings_->dead_letter_exchange && !keeps_dead_letters()) {
    count_death(reason);
    return take_out(held);
  }
  const bool behind_others = leading_ && !unsent_.now.empty();  // which may wait for the group
  const Run* run = keeps_dead_letters() || behind_others ? nullptr : open_to_send(held);
  run != nullptr ? send_once({held, reason}, *run) : keep_dying(held, reason);
  // The next leader sees by itself that a message has expired, or that the queue is too long.
  const bool by_client = reason == DeathReason::rejected || reason == DeathReason::delivery_limit;
  if (leading_ && settings_->marks_dead && by_client &&
      (keeps_dead_letters() || dying_.contains(p)))
    ledger_.set_failures(
        p, codec::Returns::of_dead(ledger_.failures(p), reason == DeathReason::delivery_limit,
                                   held.body_bytes));
}

/// The run of a message whose dead letter may be sent now, with side_ on the message; else null.
const Run* Dispatcher::open_to_send(const Held& held) {
  if (asked_ >= kDepartures || (leading_ && held.logged && host_.holds_back(queue_)))
    return nullptr;
  const Run* run = ledger_.open(side_, held.position);
  if (run != nullptr && ledger_.may_leave(*run))
    return run;  // else another leader may have delivered it
  waits_ = true;
  return nullptr;
}

/// The default strategy. A message of the log stays until its dead letter is as durable, so a crash
/// in between doubles it.
void Dispatcher::send_once(Dying dying, const Run& run) {
  const Position p = dying.held.position;
  const BlockRef block = run.block;
  const Delivery d{0,      p,    MessageView(block->data() + run.base + side_.offset),
                   &block, true, ledger_.failures(p)};
  if (!std::exchange(dying.sent_once, true)) count_death(dying.reason);
  if (dying.held.logged && settings_->dead_letter_exchange)
    dying.asked = host_.dead_letter_awaited(queue_, d, dying.reason);
  else if (settings_->dead_letter_exchange)
    host_.dead_letter(queue_, d, dying.reason);
  dying.asked ? add_dying(dying) : take_out(dying.held);
}

void Dispatcher::log_departures() {
  if (!leading_ || leading_->departures.empty() || leading_->departures.back().index != kNotLogged)
    return;
  const bool durable = ledger_.hurry() == 0;
  const LogIndex index = ledger_.last_index();
  auto& all = leading_->departures.own();
  for (auto at = all.rbegin(); at != all.rend() && at->index == kNotLogged; ++at) at->index = index;
  if (durable) send_departures(index);
}

/// Of a leader in doubt. Refusals leave no record, so one is made: without its commit there is no
/// refusal and no dead letter, and the next leader gets the publish again. Gives the index to wait
/// for; 0 = there are none.
LogIndex Dispatcher::log_refusals() {
  if (!leading_ || leading_->departures.empty()) return 0;
  if (leading_->departures.back().index != kNotLogged) return 0;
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
    host_.dead_letter(queue_, {0, 0, gone.message, &gone.block, false, 0}, DeathReason::maxlen);
  }
}

/// The end of a message that was held or dying.
void Dispatcher::take_out(const Held& held) {
  if (held.persistent) persistent_.sub(1, held.body_bytes);
  ledger_.remove(held.position, held.body_bytes);
}

void Dispatcher::keep_dying(const Held& held, DeathReason reason) {
  if (delays() != nullptr) return add_dying({held, reason});
  wants_pump_ = true;
  if (keeps_dead_letters()) {
    count_death(reason);
    if (dying_.size() >= kDyingListed || (backlog_ && backlog_->has_unsent())) {
      if (!backlog_) backlog_ = std::make_unique<DeadLetterBacklog>();
      return backlog_->add(held, reason);
    }
  }
  add_dying({held, reason});
  unsent_.now.insert(Position{held.position});
}

void Dispatcher::add_dying(const Dying& dying) {
  dying_bytes_ += dying.held.body_bytes;
  asked_ += dying.asked;
  dying_.emplace(Position{dying.held.position}, dying);
}

Dispatcher::Dying Dispatcher::forget_dying(std::map<Position, Dying>::iterator it) {
  const Dying dying = it->second;
  dying_bytes_ -= dying.held.body_bytes;
  asked_ -= dying.asked;
  dying_.erase(it);
  return dying;
}

void Dispatcher::settings_changed(bool new_lease) {
  if (new_lease) last_used_ = host_.steady_ms();
  wants_pump_ = true;
  if (!unsent_.later) return;
  for (const auto& [at, p] : *unsent_.later)
    unsent_.now.insert(p);  // they may have another way now
  unsent_.later.reset();
}

void Dispatcher::bury_dying() {
  while (unsent_.later && unsent_.later->front().at <= now_steady_) {
    unsent_.now.insert(unsent_.later->pop().position);
    if (unsent_.later->empty()) unsent_.later.reset();
  }
  if (backlog_) refill_from_backlog();
  keeps_dead_letters() ? bury_kept() : bury_waiting();
}

/// The backlog knows only positions: the rest is read from each message.
void Dispatcher::refill_from_backlog() {
  backlog_->advance(now_steady_);
  for (auto next = backlog_->next(); next && dying_.size() < kDyingListed;
       next = backlog_->next()) {
    const Run* run = ledger_.open(side_, next->position);
    if (run == nullptr) {
      waits_ = true;
      break;
    }
    Held held =
        held_of(MessageView(run->block->data() + run->base + side_.offset), next->position, 0);
    held.logged = run->logged();
    held.persistent &= held.logged;
    backlog_->take(*next, held);
    add_dying({held, next->reason, false, next->failed_times,
               next->failed_times != 0 && !keeps_dead_letters()});
    unsent_.now.insert(next->position);
  }
  if (backlog_->all().count == 0) backlog_.reset();
}

/// At-least-once: a window is under way, oldest first; who fails makes room for others meanwhile.
void Dispatcher::bury_kept() {
  if (!unsent_.now.empty() && host_.holds_back(queue_)) return;
  std::uint32_t waiting = 0;  // for their bodies
  for (auto at = unsent_.now.begin();
       at != unsent_.now.end() && asked_ + waiting < kDeadLetterWindow;) {
    const Position p = *at;
    const Run* run = ledger_.open(side_, p);
    if (run == nullptr || !ledger_.may_leave(*run)) {  // another leader may have delivered it
      waits_ = true;
      ++waiting;
      ++at;
      continue;
    }
    at = unsent_.now.erase(at);
    Dying& dying = dying_.at(p);
    dying.asked = true;
    ++asked_;
    const BlockRef block = run->block;
    const MessageView m(block->data() + run->base + side_.offset);
    host_.dead_letter_kept(queue_, {0, p, m, &block, true, ledger_.failures(p)}, dying.reason);
  }
}

/// The default strategy: in the order of the queue. While the first one waits, the bodies behind it
/// are read.
void Dispatcher::bury_waiting() {
  auto& unsent = unsent_.now;
  if (unsent.empty()) return;
  while (!unsent.empty() && departed_ < kBuryPerPump) {
    if (!host_.takes_dead_letters(queue_)) return;
    const auto it = dying_.find(*unsent.begin());
    const Run* run = open_to_send(it->second.held);
    if (run == nullptr) break;
    unsent.erase(unsent.begin());
    send_once(forget_dying(it), *run);
    ++departed_;
  }
  if (unsent.empty() && backlog_ && backlog_->next() && dying_.size() < kDyingListed && !waits_)
    wants_pump_ = true;
  std::uint32_t left = ledger_.options().read_ahead_entries;
  for (auto at = unsent.begin(); at != unsent.end() && left > 0; ++at, --left)
    ledger_.open(side_, *at);
}

void Dispatcher::on_dead_letter(Position p, bool accepted) {
  const auto it = dying_.find(p);
  if (it == dying_.end() || !it->second.asked) return;
  wants_pump_ = true;
  if (accepted) {
    const Dying gone = forget_dying(it);
    if (!gone.sent_once) ++counters().dead_letter_confirmed;
    return take_out(gone.held);
  }
  Dying& dying = it->second;
  dying.asked = false;
  --asked_;
  constexpr std::uint8_t kDoublings = 6;
  const Millis wait = kDeadLetterRetry << dying.failed_times;
  if (dying.failed_times < kDoublings) ++dying.failed_times;
  if (delays() != nullptr) return delays()->index.push({host_.wall_ms() + wait, p});
  if (dying_.size() > kDyingListed / 2) {  // the other half is for those that have not been tried
    if (!backlog_) backlog_ = std::make_unique<DeadLetterBacklog>();
    const Dying refused = forget_dying(it);
    return backlog_->add_refused(refused.held, refused.reason, refused.failed_times,
                                 host_.steady_ms() + wait);
  }
  if (!unsent_.later) unsent_.later = std::make_unique<DueIndex>();
  unsent_.later->push({host_.steady_ms() + wait, p});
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
    const bool full =
        taken ? !quorum_ && (exceeds(1, settings_->max_length) ||
                             exceeds(m.body_size(), settings_->max_length_bytes))
              : over_length(admitted.size() + 1 - room, 0) || over_length(0, bytes + m.body_size());
    if (!full) {
      admitted.push_back(ref);
      if (!taken) bytes += m.body_size();
      continue;
    }
    batch.reject(ref.number);
    if (settings_->overflow == Overflow::reject_publish_dlx && settings_->dead_letter_exchange) {
      ++counters().dead_lettered[DeathReason::maxlen];  // with every strategy: the queue has no
                                                        // place to keep it
      if (ledger_.may_leave())
        host_.dead_letter(queue_, {0, 0, m, &batch.block, false, 0}, DeathReason::maxlen);
      else if (leading_->departures.size() < kDepartures)
        leading_->departures.push_back({kNotLogged, batch.block, m});
    }
  }
  return admitted;
}

}  // namespace warren::broker
