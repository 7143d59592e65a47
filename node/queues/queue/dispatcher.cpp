#include "node/queues/queue/dispatcher.h"

#include <algorithm>

namespace warren::broker {

Dispatcher::Dispatcher(const metadata::QueueDef& def, const KeptSettings& settings,
                       QueueHost& host, Ledger& ledger, QueueEndpoint& queue)
    : def_(def),
      settings_(settings),
      host_(host),
      ledger_(ledger),
      queue_(queue),
      quorum_(def.type == metadata::QueueType::quorum),
      all_kept_(quorum_ || ledger.is_copy()),
      top_level_(static_cast<std::uint8_t>(std::clamp(settings->max_priority.value_or(0), 0, 255))),
      ready_(top_level_ + 1, quorum_),
      cursors_(top_level_ + 1),
      consumers_(settings->single_active, quorum_),
      last_used_(host.steady_ms()) {
  paused_ = settings->paused;
  if (settings->delays || settings->deduplicates) reading_ = std::make_unique<Reading>();
  if (settings->delays) reading_->delays = std::make_unique<Delays>();
}

bool Dispatcher::counts_failures() const {
  return quorum_ || settings_->delivery_limit.has_value() || settings_->retry.has_value();
}

// ---- messages come ------------------------------------------------------------------------------

LogIndex Dispatcher::publish(PublishBatch& batch, std::span<const RecordRef> records) {
  if (came_again(batch, records)) [[unlikely]]
    return as_safe_as_all();
  std::vector<RecordRef> admitted, fresh;
  const std::size_t came = records.size();
  if (settings_->deduplicates) records = fresh = without_duplicates(batch, records);
  const bool duplicates = records.size() != came;
  if (settings_->overflow != Overflow::drop_head &&
      (settings_->max_length || settings_->max_length_bytes)) {
    admitted = admit(batch, records);
    if (batch.origin.sequence != 0 && admitted.size() != records.size()) ledger_.repeats().producers().refused(batch.origin);
    records = admitted;
  }
  LogIndex index = 0;
  counters().publish += records.size();
  while (!records.empty()) {
    const std::size_t n = ledger_.one_run(batch, records);
    add_run(batch, records.first(n), index, !ledger_.logs_any(batch, records.subspan(n)));
    records = records.subspan(n);
  }
  if (consumers_.any_listed() || !gets_.empty() || ttl_active() || over_length(0, 0) ||
      ledger_.pager().wants_whole_runs())
    wants_pump_ = true;
  if (settings_->overflow == Overflow::reject_publish_dlx) index = std::max(index, log_refusals());
  return duplicates ? as_safe_as_all() : index;
}

void Dispatcher::add_run(PublishBatch& batch, std::span<const RecordRef> records,
                         LogIndex& index, bool last) {
  const Scan scan = scan_records(*batch.block, records);
  const Position first = ledger_.next();
  std::vector<std::uint8_t> levels;
  if (top_level_ == 0) {
    ready_.push(0, first, first + records.size());
  } else {
    bool mixed = false;
    levels.reserve(records.size());
    for (std::size_t i = 0; i < records.size(); ++i) {
      const MessageView m(batch.block->data() + records[i].offset);
      const unsigned level = std::min<unsigned>(m.priority(), top_level_);
      levels.push_back(static_cast<std::uint8_t>(level));
      mixed |= level != levels.front();
      ready_.push(level, first + i, first + i + 1);
    }
    if (!mixed) levels.resize(levels.front() == 0 ? 0 : 1);
  }
  ready_bytes_ += scan.bodies.bytes;
  const bool soon = !consumers_.empty() && ready_.count() <= ledger_.options().watermark_reserve;
  const LogIndex at = ledger_.append(batch, records, scan, std::move(levels), soon, last ? batch.origin : Origin{});
  if (reading_) {
    for (std::size_t i = 0; i < records.size(); ++i) note(MessageView(batch.block->data() + records[i].offset), first + i);
    if (delays() != nullptr && (delays()->index.empty() || delays()->index.front().position >= first))
      wants_pump_ = true;  // for the timer
  }
  if (at != 0) {
    index = at;
    const Tally& kept = all_kept_ ? scan.bodies : scan.persistent;
    persistent_.add(kept.count, kept.bytes);
  }
}

// ---- consumers ----------------------------------------------------------------------------------

Holder& Dispatcher::holder_of(HolderId id) {
  Holder& holder = holders_[id];
  holder.id = id;
  return holder;
}

void Dispatcher::drop_holder_if_idle(HolderId id) {
  const auto it = holders_.find(id);
  if (it != holders_.end() && it->second.consumer == nullptr && it->second.held.empty())
    holders_.erase(it);
}

QueueError Dispatcher::subscribe(ConsumerSpec spec, ConsumerSink& sink) {
  if (spec.again && leading_ && leading_->consumers_again != 0) --leading_->consumers_again;
  if (shuts_out(spec)) return QueueError::exclusive_use;
  if (leading_) leading_->exclusive_expected = 0;
  Holder& holder = holder_of(spec.holder);
  if (holder.consumer != nullptr) return QueueError::in_use;
  had_consumer_ = true;
  if (leading_ && leading_->consumers_expected != 0) --leading_->consumers_expected;
  last_used_ = host_.steady_ms();
  consumers_.add(std::move(spec), sink, holder);
  ledger_.pager().set_active(true);
  wants_pump_ = true;
  return QueueError::none;
}

void Dispatcher::unsubscribe(HolderId id) {
  catch_up();
  const auto consumer = consumers_.remove(id);
  if (!consumer) return;
  drop_holder_if_idle(id);
  consumer_left(*consumer, true);
}

void Dispatcher::consumer_left(const Consumer& consumer, bool cancelled) {
  last_used_ = host_.steady_ms();
  if (leading_ && consumers_.empty())
    leading_->former_consumer = std::make_unique<FormerConsumer>(
        FormerConsumer{consumer.spec.tag, consumer.spec.channel_name, cancelled, host_.wall_ms()});
  if (consumers_.empty()) ledger_.pager().set_active(false);
  wants_pump_ = true;  // the next single active consumer, the expiry timer
  end_if_unused();
}

void Dispatcher::resume(HolderId id) {
  const auto it = holders_.find(id);
  if (it == holders_.end() || it->second.consumer == nullptr) return;
  if (consumers_.renew(*it->second.consumer) && !ready_.empty()) wants_pump_ = true;
}

// ---- delivering ---------------------------------------------------------------------------------

Held Dispatcher::held_of(const MessageView& m, Position p, unsigned level) const {
  Held held{};
  held.position = p;
  held.level = level;
  held.body_bytes = static_cast<std::uint32_t>(m.body_size());
  held.persistent = m.persistent() || all_kept_;
  return held;
}

bool Dispatcher::deliver_stretch() {
  const ReadyIndex::Head head = ready_.head();
  Cursor& cursor = cursors_[head.level];
  Run* run = ledger_.open(cursor, head.first);
  ledger_.pager().read_ahead();
  if (run == nullptr ||
      !ledger_.may_deliver(*run, head.first, ledger_.options().watermark_reserve)) {
    waits_ = true;
    return false;
  }
  const Position end = std::min({head.end, run->end(), ledger_.deliverable_end(*run)});
  const bool logged = run->logged();
  const bool ttl = ttl_active();
  const bool counts = head.returned && counts_failures();
  const std::uint32_t* offsets = run->sparse ? run->extra->offsets.data() : nullptr;
  const std::uint64_t run_id = cursor.run_id;
  const char* data = run->block->data() + run->base;
  std::uint32_t offset = cursor.offset;

  Delivery d;
  d.block = &run->block;
  d.redelivered = head.returned;
  Position p = head.first;
  Position auto_first = p;      // acknowledged by being delivered, not yet told to the ledger
  std::uint64_t auto_bytes = 0;
  std::uint64_t bytes = 0, no_ack = 0;
  Tally kept_gone;              // persistent ones among them
  bool dead = false;
  Consumer* c = nullptr;
  while (p < end && (c = consumers_.next()) != nullptr) {
    if (offsets != nullptr) offset = offsets[p - run->first] - run->base;
    const MessageView m(data + offset);
    if (ttl && expired(m, p)) [[unlikely]] {
      dead = true;
      break;
    }
    const std::size_t body = m.body_size();
    d.holder = c->spec.holder;
    d.position = p;
    d.message = m;
    if (counts) d.delivery_count = ledger_.failures(p);
    c->sink->deliver(d);
    bytes += body;
    if (c->spec.no_ack) {
      ++no_ack;
      auto_bytes += body;
      if (logged && (all_kept_ || m.persistent())) kept_gone.add(1, body);
    } else {
      if (auto_first < p) ledger_.remove_span(run_id, auto_first, p - auto_first, auto_bytes);
      auto_first = p + 1;
      auto_bytes = 0;
      Held held = held_of(m, p, head.level);
      held.logged = logged;
      held.persistent &= held.logged;
      c->holder->held.add(held);
      unacked_.add(1, body);
      if (logged) unacked_logged_.add(1, body);
      if (held.persistent) persistent_unacked_.add(1, body);
    }
    consumers_.served(*c);
    ++p;
    offset += static_cast<std::uint32_t>(m.record_size());
  }
  const std::uint64_t n = p - head.first;
  cursor.position = p == run->end() ? 0 : p;  // the offset means nothing in the next run
  cursor.offset = offset;
  if (n != 0) {
    ready_.consume(head, n);
    ready_bytes_ -= bytes;
    counters().deliver_no_ack += no_ack;
    counters().deliver += n - no_ack;
    if (head.returned) counters().redeliver += n;
    if (kept_gone.count != 0) persistent_.sub(kept_gone.count, kept_gone.bytes);
    if (auto_first < p) ledger_.remove_span(run_id, auto_first, p - auto_first, auto_bytes);
  }
  if (dead) {
    const Step step = expire_heads();
    if (step != Step::done) return false;
  }
  return true;
}

bool Dispatcher::pump() {
  wants_pump_ = false;
  waits_ = false;
  departed_ = 0;
  if (purged_) let_go_of_purged(ledger_.options().removals_per_turn);
  now_wall_ = host_.wall_ms();
  now_steady_ = host_.steady_ms();
  if (ledger_.failed()) return serve_gets(), false;
  if (delays() != nullptr) return pump_delays();
  if (reading_ && reading_->unread.end != 0) read_again();
  if (resting_) wake();
  bool bound = false;
  if (dying_count() != 0) bury_dying();
  if (ttl_active()) bound |= expire_heads() == Step::bound;
  if (!gets_.empty()) serve_gets();  // these waited already, consumers had their turn before them
  const bool awaited = !bound && (deliver_ready() || !gets_.empty());
  if (!awaited && !expects_consumers()) {
    if (over_length(0, 0)) bound |= enforce_length() == Step::bound;
    fresh_from_ = ledger_.next();
  }
  if (ttl_active()) {
    bound |= expire_heads() == Step::bound;
    if (ready_.empty() && unacked_.count == 0 && dying_count() == 0 && !resting_) ledger_.no_expiration();
  }
  bound |= departed_ >= kBuryPerPump || purged_ != nullptr;
  if (bound) wants_pump_ = true;
  had_its_turn_ = bound;
  return bound;
}

/// True when a consumer has to wait for the head, until the disc or the group has it: the length may not take away what it
/// would have had by now, nor the end of the turn a message that may not wait.
bool Dispatcher::deliver_ready() {
  while (!paused_ && !ready_.empty() && consumers_.next() != nullptr)
    if (!deliver_stretch()) return true;
  return false;
}

void Dispatcher::catch_up() {
  now_wall_ = host_.wall_ms();
  now_steady_ = host_.steady_ms();
  if (ready_.empty() || consumers_.next() == nullptr || ledger_.failed()) return;
  if (!ttl_active() || expire_heads() == Step::done) deliver_ready();
}

void Dispatcher::on_progress() {
  if (waits_) wants_pump_ = true;
}

// ---- basic.get ----------------------------------------------------------------------------------

void Dispatcher::get(HolderId id, bool no_ack, std::function<void(const GetResult&)> done) {
  catch_up();
  last_used_ = host_.steady_ms();
  if (settings_->single_active && def_.type == metadata::QueueType::quorum) {  // CNS-12
    GetResult refused;
    refused.error = QueueError::unsupported;
    return done(refused);
  }
  gets_.push_back({id, no_ack, std::move(done)});
  if (over_length(0, 0)) enforce_length();
  serve_gets();
}

void Dispatcher::serve_gets() {
  while (!gets_.empty()) {
    PendingGet get = std::move(gets_.front());
    gets_.pop_front();
    if (!try_get(get)) {
      gets_.push_front(std::move(get));
      waits_ = true;
      return;
    }
  }
}

bool Dispatcher::try_get(PendingGet& get) {
  constexpr std::uint32_t kReserve = 64;  // a get is no sign of a drain to come
  GetResult result;
  // What may not wait at all is there for a consumer only, never for a get (QUE-12).
  if (ttl_active() && consumers_.next() == nullptr) fresh_from_ = ledger_.next();
  if (ttl_active() && !ledger_.failed() && expire_heads() != Step::done) return false;  // the head now may be delivered
  if (ready_.empty() || ledger_.failed()) {  // no client waits for a message that cannot be read
    // The answer promises that x-expires begins anew, so no other member may lead by now.
    if (settings_->expires_ms && !ledger_.may_leave()) return false;
    ++counters().get_empty;
    get.done(result);
    return true;
  }
  const ReadyIndex::Head head = ready_.head();
  Cursor& cursor = cursors_[head.level];
  Run* run = ledger_.open(cursor, head.first);
  if (run == nullptr || !ledger_.may_deliver(*run, head.first, kReserve)) return false;
  const BlockRef block = run->block;
  const MessageView m(block->data() + run->base + cursor.offset);
  Held held = held_of(m, head.first, head.level);
  held.logged = run->logged();
  held.persistent &= held.logged;
  Delivery d{get.holder, head.first, m, &block, head.returned, 0};
  if (head.returned && counts_failures()) d.delivery_count = ledger_.failures(head.first);
  ready_.consume(head, 1);
  ready_bytes_ -= held.body_bytes;
  if (head.returned) ++counters().redeliver;
  if (get.no_ack) {
    ++counters().get_no_ack;
    if (held.persistent) persistent_.sub(1, held.body_bytes);
    ledger_.remove(head.first, held.body_bytes);
  } else {
    ++counters().get;
    hold(get.holder, held);
  }
  result.delivery = d;
  if (ttl_active()) expire_heads();  // what has expired behind it is not left
  result.remaining = static_cast<std::uint32_t>(std::min<std::uint64_t>(ready_.count(), ~0u));
  if (ttl_active() && !ready_.empty()) wants_pump_ = true;  // the next head may have expired already
  get.done(result);
  return true;
}

void Dispatcher::hold(HolderId id, const Held& held) {
  holder_of(id).held.add(held);
  unacked_.add(1, held.body_bytes);
  if (held.logged) unacked_logged_.add(1, held.body_bytes);
  if (held.persistent) persistent_unacked_.add(1, held.body_bytes);
}

Peeked Dispatcher::take(HolderId id, Position p, const std::function<void(const Delivery&)>& taken) {
  constexpr std::uint32_t kReserve = 1024;  // its neighbours are likely to be taken, too
  catch_up();
  if (ledger_.has_pending()) wants_pump_ = true;
  const auto at = ledger_.failed() ? std::nullopt : ready_.next_from(p);
  if (!at || at->first != p) return Peeked::none;
  Run* run = ledger_.open(side_, p);
  if (run == nullptr || !ledger_.may_deliver(*run, p, kReserve)) return Peeked::reading;
  const BlockRef block = run->block;
  const MessageView m(block->data() + run->base + side_.offset);
  Held held = held_of(m, p, at->level);
  held.logged = run->logged();
  held.persistent &= held.logged;
  ready_.take(*at);
  ready_bytes_ -= held.body_bytes;
  ++counters().get;
  hold(id, held);
  wants_pump_ = true;
  taken({id, p, m, &block, at->returned, counts_failures() ? ledger_.failures(p) : 0});
  return Peeked::shown;
}

// ---- settling -----------------------------------------------------------------------------------

void Dispatcher::let_go(const Held& held) {
  unacked_.sub(1, held.body_bytes);
  if (held.logged) unacked_logged_.sub(1, held.body_bytes);
  if (held.persistent) persistent_unacked_.sub(1, held.body_bytes);
}

void Dispatcher::settle(HolderId id, std::span<const Position> positions, Settle how) {
  const auto it = holders_.find(id);
  if (it == holders_.end()) return;
  Holder& holder = it->second;
  Returning back = how == Settle::ack ? Returning{} : returning();
  Range acked;  // neighbours, told to the ledger together
  std::uint64_t acked_bytes = 0;
  bool acked_logged = false;
  for (const Position p : positions) {
    const std::optional<Held> held = holder.held.take(p);
    if (!held) continue;
    let_go(*held);
    if (how == Settle::ack) {
      ++counters().ack;
      if (held->persistent) persistent_.sub(1, held->body_bytes);
      if (acked.end != p || acked_logged != held->logged) {
        ledger_.remove_range(acked.first, acked.end, acked_bytes);
        acked.first = p;
        acked_bytes = 0;
        acked_logged = held->logged;
      }
      acked.end = p + 1;
      acked_bytes += held->body_bytes;
    } else if (how == Settle::requeue || how == Settle::unseen) {
      give_back(back, *held, how == Settle::requeue);
    } else {
      bury(*held, DeathReason::rejected);
    }
  }
  ledger_.remove_range(acked.first, acked.end, acked_bytes);
  drop_beyond_length(back);
  if (holder.consumer == nullptr) {
    if (holder.held.empty()) holders_.erase(it);
  } else {
    consumers_.renew(*holder.consumer);
  }
  if (ledger_.has_pending() || (!ready_.empty() && consumers_.any_listed())) wants_pump_ = true;
}

void Dispatcher::give_back(Returning& together, const Held& held, bool count_failure) {
  const Position p = held.position;
  Millis until = 0;
  if (count_failure && counts_failures()) {
    const std::uint32_t count = ledger_.failures(p) + 1;
    if (settings_->delivery_limit && *settings_->delivery_limit >= 0 &&
        count > static_cast<std::uint64_t>(*settings_->delivery_limit))
      return bury(held, DeathReason::delivery_limit);
    if (settings_->retry) until = host_.wall_ms() + settings_->retry->after(count);
    ledger_.set_failures(p, {count, until});
  }
  ready_bytes_ += held.body_bytes;
  wants_pump_ = true;
  until == 0 ? ready_.put_back(held.level, p) : rest(p, until, held.level);
  if (together.limited) together.messages.push_back(held);
}

void Dispatcher::release(HolderId id) {
  consumers_.give_up(id, id + 1);
  if (leading_ && leading_->exclusive_expected == id) leading_->exclusive_expected = 0;
  std::erase_if(gets_, [&](const PendingGet& get) { return get.holder == id; });
  const auto it = holders_.find(id);
  if (it == holders_.end()) return;
  const auto consumer = consumers_.remove(id);
  Returning back = returning();
  it->second.held.each([&](const Held& held) {
    let_go(held);
    give_back(back, held, true);
  });
  drop_beyond_length(back);
  holders_.erase(it);
  holders_.rest();
  wants_pump_ = true;
  if (consumer) consumer_left(*consumer, false);
}

void Dispatcher::release_range(HolderId first, HolderId end) {
  consumers_.give_up(first, end);
  if (leading_ && leading_->exclusive_expected >= first && leading_->exclusive_expected < end)
    leading_->exclusive_expected = 0;
  wants_pump_ = true;
  std::erase_if(gets_, [&](const PendingGet& get) { return get.holder >= first && get.holder < end; });
  std::vector<HolderId> ids;
  for (auto it = holders_.lower_bound(first); it != holders_.end() && it->first < end; ++it)
    ids.push_back(it->first);
  for (const HolderId id : ids) release(id);
}

void Dispatcher::close(QueueError why) {
  std::vector<ConsumerSink*> sinks;
  for (const auto& c : consumers_.all()) sinks.push_back(c->sink);
  while (!consumers_.empty()) consumers_.remove(consumers_.all().back()->spec.holder);
  holders_.clear();
  ready_.clear();
  resting_.reset();
  purged_.reset();
  auto gets = std::move(gets_);
  gets_.clear();
  for (ConsumerSink* sink : sinks) sink->cancelled();
  for (PendingGet& get : gets) {
    GetResult gone;
    gone.error = why;
    get.done(gone);
  }
}

}  // namespace warren::broker
