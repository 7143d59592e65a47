// The dispatcher's timers, listings, live set for checkpoints and invariant checks.
#include <algorithm>

#include "base/bytes.h"
#include "node/queues/queue/dispatcher.h"
#include "node/queues/queue/grace/awaited_nodes.h"
#include "node/queues/queue/keys/message_groups.h"
#include "node/queues/queue/returns/suspect_trials.h"

namespace warren::broker {

// ---- timers -------------------------------------------------------------------------------------

Millis Dispatcher::next_timer() {
  if (state_.settings->passive) {  // It only finishes the commits that it has decided before.
    const Millis at = unready_.commits().next_due();
    return at == kNeverDue ? 0 : std::max<Millis>(at, 1);
  }
  const Millis now = state_.host.steady_ms();
  Millis at = std::min(departures_.next_expiry(now), state_.gate.next_due(consumers_));
  if (awaited_) at = std::min(at, awaited_->next_due());
  if (state_.trials) at = std::min(at, state_.trials->next_due());
  at = std::min({at, lifetime_.next_due(), unready_.next_due(), consumers_.next_review(now).value_or(at)});
  if (const DelaySchedule* delayed = enqueuer_.delayed()) at = std::min(at, delayed->next_due(now));
  return at == kNeverDue ? 0 : std::max<Millis>(at, 1);
}

void Dispatcher::settings_changed(bool new_lease) {
  if (new_lease) lifetime_.note_use();
  departures_.forget_expiries();
  configure_deliveries();
  state_.wants_pump = true;
  unready_.dead_letters().retry_now();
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

// ---- listings -----------------------------------------------------------------------------------

QueueDepth Dispatcher::depth() const {
  if (state_.settings->is_remainder) return {lifetime_.owed_count(), 0};  // as its deletion counts them
  std::uint64_t ready = unready_.waiting_count() + unready_.returns().returning();
  // Messages over the limit are dropped at the end of this turn, so they are not counted now.
  if (state_.settings->overflow == Overflow::drop_head && state_.settings->max_length &&
      *state_.settings->max_length >= 0)
    ready = std::min(ready, static_cast<std::uint64_t>(*state_.settings->max_length));
  return {ready, lifetime_.consumer_count()};
}

void Dispatcher::fill(QueueStats& stats) {
  const Unacknowledged& unacked = unready_.unacknowledged();
  stats.ready = unready_.waiting_count();
  stats.unacked = unacked.count + unready_.count<MessageState::dying>();
  stats.ready_bytes = state_.ready_bytes;
  stats.unacked_bytes = unacked.bytes + unready_.dead_letters().bytes();
  stats.persistent = state_.persistent.count;
  stats.persistent_bytes = state_.persistent.bytes;
  const std::uint64_t ram = state_.ledger.pager().resident_messages();
  stats.ready_ram = std::min(stats.ready, ram);
  stats.unacked_ram = std::min(stats.unacked, ram - stats.ready_ram);
  stats.bytes_ram = state_.ledger.pager().resident_bytes();
  stats.pinned_bytes = unacked.logged.bytes;
  stats.waiting_commits = unready_.commits().waiting_commits();
  stats.parcel_bytes = unready_.commits().bytes();
  if (const RecentPublishes* window = enqueuer_.window()) stats.fingerprints = window->size();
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
                       unready_.memory_bytes();
  if (const DelaySchedule* delayed = enqueuer_.delayed())
    stats.memory_bytes += delayed->memory_bytes();
  if (state_.groups) stats.memory_bytes += state_.groups->schedule().memory_bytes();
  if (state_.trials) stats.memory_bytes += state_.trials->memory_bytes();
}

void Dispatcher::shrink() {
  state_.window.shrink(state_, consumers_);
  state_.ready.shrink();
  unready_.shrink();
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
  state_.ready.each_in(first, end, [&](const Range& r) { out.push_back(r); });
  unready_.each_in({first, end}, [&](const Whereabouts& found) {
    if (found.state == MessageState::forwarding) return;  // It is no message of this queue.
    if (out.empty() || out.back().end != found.range.first) out.push_back(found.range);
    out.back().end = found.range.end;
  });
}

void Dispatcher::check_invariants() const {
  state_.ready.check_invariants();
  state_.ledger.check_invariants();
  unready_.check_invariants();
  IntervalSet live;
  const auto add = [&](const Range& range) {
    live.each(range.first, range.end, [](const Range&) { WARREN_ASSERT(false); });
    live.insert(range.first, range.end);
  };
  const auto add_found = [&](const Whereabouts& found) { add(found.range); };
  using enum MessageState;
  state_.ready.each([&](unsigned, const Range& r, bool) { add(r); });
  unready_.each_in<held, returning, retrying, withheld>(UnreadyMessages::kAllPositions, add_found);
  if (state_.groups) {
    std::uint64_t read = 0;
    live.each(0, state_.groups->first_unread(), [&](const Range& r) { read += r.end - r.first; });
    const KeySchedule& schedule = state_.groups->schedule();
    for (auto p = schedule.next_known(state_.groups->first_unread()); p; p = schedule.next_known(*p + 1))
      read += live.contains(*p) ? 1 : 0;
    WARREN_ASSERT(read == schedule.messages());
  }
  unready_.each_in<dying, forwarding>(UnreadyMessages::kAllPositions, add_found);
  const RunTable& runs = state_.ledger.runs();
  std::uint64_t total = 0;
  for (std::uint64_t id = runs.front_id(); id < runs.end_id(); ++id) {
    const Run& run = runs.at(id);
    std::uint64_t n = 0, removed = 0;
    live.each(run.first, run.end(), [&](const Range& r) { n += r.end - r.first; });
    unready_.each_in<purged>({run.first, run.end()},
                             [&](const Whereabouts& found) { removed += found.range.end - found.range.first; });
    WARREN_ASSERT(n <= run.live && (run.logged() || n + removed == run.live));
    total += n;
  }
  WARREN_ASSERT(total == live.count());
  consumers_.check_invariants();
}

}  // namespace warren::broker
