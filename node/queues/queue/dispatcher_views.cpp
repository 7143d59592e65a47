// The dispatcher's timers, listings, live set for checkpoints and invariant checks.
#include <algorithm>

#include "base/bytes.h"
#include "node/queues/queue/dispatcher.h"
#include "node/queues/queue/grace/awaited_nodes.h"
#include "node/queues/queue/keys/message_groups.h"

namespace warren::broker {

namespace {

/// The memory of many holders is estimated, because a walk through them would take too long.
std::uint64_t memory_of_holders(const std::map<HolderId, Holder>& holders, std::uint64_t unacked) {
  constexpr std::size_t kMeasuredMax = 64;
  std::uint64_t bytes = holders.size() * sizeof(Holder);
  if (holders.size() > kMeasuredMax) return bytes + unacked * sizeof(Held);
  for (const auto& [id, holder] : holders) bytes += holder.held.memory_bytes();
  return bytes;
}

}  // namespace

// ---- timers -------------------------------------------------------------------------------------

Millis Dispatcher::next_timer() {
  const Millis now = state_.host.steady_ms();
  Millis at = std::min(departures_.next_expiry(now), state_.gate.next_due(consumers_));
  if (state_.settings->expires_ms && consumer_count() == 0)
    at = std::min(at, std::max(last_used_, expiry_told_) + *state_.settings->expires_ms);
  if (awaited_) at = std::min(at, awaited_->next_due());
  at = std::min({at, dead_letters_.next_retry(), consumers_.next_review(now).value_or(at)});
  if (const DelaySchedule* delayed = enqueuer_.delayed()) at = std::min(at, delayed->next_due(now));
  if (!state_.retries.empty() && !state_.had_its_turn)
    at = std::min(at, now + std::max<Millis>(0, state_.retries.next_due() - state_.host.wall_ms()));
  return at == kNeverDue ? 0 : std::max<Millis>(at, 1);
}

void Dispatcher::on_timer() {
  const Millis now = state_.host.steady_ms();
  if (state_.settings->expires_ms && consumer_count() == 0 &&
      now >= std::max(last_used_, expiry_told_) + *state_.settings->expires_ms) {
    expiry_told_ = now;  // once per period
    state_.host.want_delete(state_.queue, "unused for longer than x-expires");
  }
}

void Dispatcher::settings_changed(bool new_lease) {
  if (new_lease) last_used_ = state_.host.steady_ms();
  departures_.forget_expiries();
  configure_deliveries();
  state_.wants_pump = true;
  dead_letters_.retry_now();
}

bool Dispatcher::expects_consumers() const { return awaited_ && awaited_->expects_consumers(); }

std::uint64_t Dispatcher::consumer_count() const {
  return consumers_.size() + (awaited_ ? awaited_->consumer_count() : 0);
}

/// An exclusive consumer excludes all others, including those that are expected to resubscribe.
bool Dispatcher::shuts_out(const ConsumerSpec& spec) const {
  if (state_.quorum) return false;
  if (awaited_ && awaited_->shuts_out(spec)) return true;
  if (!spec.exclusive) return !consumers_.empty() && consumers_.oldest().spec.exclusive;
  return state_.settings->single_active || !consumers_.empty();
}

QueueError Dispatcher::why_shut_out() const {
  const auto is_silent = [this](const auto& consumer) {
    return consumer->spec.node != 0 && state_.host.is_silent(consumer->spec.node);
  };
  const bool will_pass = (!consumers_.empty() || (awaited_ && awaited_->has_absent())) &&
                         std::ranges::all_of(consumers_.all(), is_silent);
  return will_pass ? QueueError::consumer_silent : QueueError::exclusive_use;
}

void Dispatcher::end_if_unused() {
  if (state_.auto_delete && state_.had_consumer && consumer_count() == 0 &&
      !state_.settings->passive && !state_.settings->inert)
    state_.host.want_delete(state_.queue, "last consumer of an auto-delete queue gone");
}

bool Dispatcher::life_is_over() const {
  if (consumer_count() != 0 || expects_consumers() || state_.settings->passive) return false;
  if (state_.auto_delete && state_.had_consumer) return !state_.settings->inert;
  return state_.settings->expires_ms && !dead_letters_.is_held_up() &&
         state_.host.steady_ms() >= last_used_ + *state_.settings->expires_ms;
}

void Dispatcher::touched() {
  // A hold can keep the dead letters of an auto-delete queue for hours, and a declaration does not
  // wait for them, even while they leave after the hold. The declared queue must then last as a new
  // one would.
  if (state_.auto_delete && dead_letters_.count() != 0 && life_is_over() &&
      (state_.host.holds_queues() || state_.host.keeps_held_letters(state_.queue.def().uid)))
    state_.forget_consumer();
  if (!state_.quorum) last_used_ = state_.host.steady_ms();
}

// ---- listings -----------------------------------------------------------------------------------

QueueDepth Dispatcher::depth() const {
  std::uint64_t ready = state_.waiting_count() + returns_.returning();
  // Messages over the limit are dropped at the end of this turn, so they are not counted now.
  if (state_.settings->overflow == Overflow::drop_head && state_.settings->max_length &&
      *state_.settings->max_length >= 0)
    ready = std::min(ready, static_cast<std::uint64_t>(*state_.settings->max_length));
  return {ready, consumer_count()};
}

Peeked Dispatcher::show(Position p, bool returned,
                        const std::function<void(const Delivery&)>& show) {
  if (state_.ledger.failed()) return Peeked::none;
  const Run* run = state_.ledger.open(state_.side, p);
  state_.ledger.pager().set_spared(run == nullptr);
  if (run == nullptr) return Peeked::reading;
  const BlockRef block = run->block;
  const MessageView message(block->data() + run->base + state_.side.offset);
  show(CountedDelivery({0, p, message, &block, returned}, state_.ledger.failures(p)));
  state_.ledger.pager().looked_at(state_.side.run_id);
  return Peeked::shown;
}

void Dispatcher::fill(QueueStats& stats) {
  stats.ready = state_.waiting_count();
  stats.unacked = unacked_.count + dead_letters_.count();
  stats.ready_bytes = state_.ready_bytes;
  stats.unacked_bytes = unacked_.bytes + dead_letters_.bytes();
  stats.persistent = state_.persistent.count;
  stats.persistent_bytes = state_.persistent.bytes;
  const std::uint64_t ram = state_.ledger.pager().resident_messages();
  stats.ready_ram = std::min(stats.ready, ram);
  stats.unacked_ram = std::min(stats.unacked, ram - stats.ready_ram);
  stats.bytes_ram = state_.ledger.pager().resident_bytes();
  stats.pinned_bytes = unacked_.logged.bytes;
  stats.consumers = consumers_.size();
  stats.has_priorities = stats.ready + stats.unacked != 0 && state_.ledger.runs().may_have_priorities();
  if (state_.gate.is_paused()) stats.state = "paused";
  if (const Consumer* c = consumers_.exclusive()) stats.exclusive_consumer_tag = c->spec.tag;
  if (const Consumer* active = consumers_.active();
      state_.settings->single_active && active != nullptr)
    stats.single_active_tag = active->spec.tag;
  if (!state_.ready.empty()) {
    const ReadyIndex::Head head = state_.ready.head();
    Cursor cursor = state_.cursor_of(head.level);
    const RunTable& runs = state_.ledger.runs();
    const std::uint64_t id = runs.find(head.first, cursor.run_id);
    if (runs.valid(id) && runs.at(id).block) {
      const Run* run = state_.ledger.open(cursor, head.first);
      const MessageView message(run->block->data() + run->base + cursor.offset);
      stats.head_timestamp = timestamp_property(message.props());
      stats.head_arrived_ms = message.timestamp_ms();
    }
  }
  stats.memory_bytes = sizeof *this + state_.ready.memory_bytes() + state_.ledger.memory_bytes() +
                       dead_letters_.memory_bytes() + state_.retries.memory_bytes() +
                       returns_.memory_bytes();
  if (const DelaySchedule* delayed = enqueuer_.delayed())
    stats.memory_bytes += delayed->memory_bytes();
  if (state_.groups) stats.memory_bytes += state_.groups->schedule().memory_bytes();
  stats.memory_bytes += memory_of_holders(holders_, unacked_.count);
}

void Dispatcher::shrink() {
  state_.window.shrink(state_, consumers_);
  state_.ready.shrink();
  for (auto& [id, holder] : holders_) holder.held.shrink();
  holders_.rest();
  dead_letters_.shrink();
}

std::optional<std::uint64_t> timestamp_property(std::string_view props) {
  // Bits of the property flags, in the order of the values. Source: AMQP 0-9-1 4.2.6, 1.8.1.
  enum : unsigned {
    kContentType = 1u << 15,
    kContentEncoding = 1u << 14,
    kHeaders = 1u << 13,
    kDeliveryMode = 1u << 12,
    kPriority = 1u << 11,
    kCorrelationId = 1u << 10,
    kReplyTo = 1u << 9,
    kExpiration = 1u << 8,
    kMessageId = 1u << 7,
    kTimestamp = 1u << 6,
  };
  ByteReader in(props);
  const unsigned flags = in.u16();
  if ((flags & kTimestamp) == 0 || (flags & 1) != 0) return std::nullopt;
  if (flags & kContentType) in.str8();
  if (flags & kContentEncoding) in.str8();
  if (flags & kHeaders) in.str32();
  if (flags & kDeliveryMode) in.u8();
  if (flags & kPriority) in.u8();
  if (flags & kCorrelationId) in.str8();
  if (flags & kReplyTo) in.str8();
  if (flags & kExpiration) in.str8();
  if (flags & kMessageId) in.str8();
  const std::uint64_t value = in.u64();
  if (!in.ok()) return std::nullopt;
  return value;
}

// ---- what lives ---------------------------------------------------------------------------------

void Dispatcher::live_in(Position first, Position end, std::vector<Range>& out) {
  const auto add = [&](Position p) {
    if (!out.empty() && out.back().end == p) {
      out.back().end = p + 1;
    } else {
      out.push_back({p, p + 1});
    }
  };
  state_.ready.each_in(first, end, [&](const Range& r) { out.push_back(r); });
  dead_letters_.positions_in(first, end, out);
  state_.retries.each_in(first, end, add);
  state_.withheld.each(first, end, [&](const Range& r) { out.push_back(r); });
  returns_.each_in(first, end, [&](const Held& held) { add(held.position); });
  for (const auto& [id, holder] : holders_)
    holder.held.each_in(first, end, [&](const Held& held) { add(held.position); });
}

void Dispatcher::check_invariants() const {
  state_.ready.check_invariants();
  state_.ledger.check_invariants();
  IntervalSet live;
  const auto add = [&](Position first, Position end) {
    live.each(first, end, [](const Range&) { WARREN_ASSERT(false); });
    live.insert(first, end);
  };
  state_.ready.each([&](unsigned, const Range& r, bool) { add(r.first, r.end); });
  state_.retries.each_in(0, ~Position{0}, [&](Position p) { add(p, p + 1); });
  state_.withheld.each([&](const Range& r) { add(r.first, r.end); });
  Unacknowledged unacked;
  const auto add_held = [&](const Held& held) {
    add(held.position, held.position + 1);
    unacked.hold(held);
  };
  returns_.each_in(0, ~Position{0}, add_held);
  for (const auto& [id, holder] : holders_) {
    holder.held.check_invariants();
    WARREN_ASSERT(holder.consumer != nullptr || !holder.held.empty());
    if (holder.consumer != nullptr) WARREN_ASSERT(holder.consumer->holder == &holder);
    holder.held.each(add_held);
  }
  if (state_.groups) {
    std::uint64_t read = 0;
    live.each(0, state_.groups->first_unread(), [&](const Range& r) { read += r.end - r.first; });
    const KeySchedule& schedule = state_.groups->schedule();
    for (auto p = schedule.next_known(state_.groups->first_unread()); p; p = schedule.next_known(*p + 1))
      read += live.contains(*p) ? 1 : 0;
    WARREN_ASSERT(read == schedule.messages());
  }
  dead_letters_.check_invariants();
  std::vector<Range> dying;
  dead_letters_.positions_in(0, ~Position{0}, dying);
  for (const Range& r : dying) add(r.first, r.end);
  const auto same = [](const Tally& a, const Tally& b) {
    return a.count == b.count && a.bytes == b.bytes;
  };
  WARREN_ASSERT(same(unacked, unacked_) && same(unacked.logged, unacked_.logged) &&
                same(unacked.persistent, unacked_.persistent) && unacked.automatic == unacked_.automatic);
  WARREN_ASSERT(state_.waiting_count() != 0 || state_.ready_bytes == 0);
  const RunTable& runs = state_.ledger.runs();
  std::uint64_t total = 0;
  for (std::uint64_t id = runs.front_id(); id < runs.end_id(); ++id) {
    const Run& run = runs.at(id);
    std::uint64_t n = 0, purged = 0;
    live.each(run.first, run.end(), [&](const Range& r) { n += r.end - r.first; });
    if (purged_) purged = purged_->count_in({run.first, run.end()});
    WARREN_ASSERT(n <= run.live && (run.logged() || n + purged == run.live));
    total += n;
  }
  WARREN_ASSERT(total == live.count());
  consumers_.check_invariants();
}

}  // namespace warren::broker
