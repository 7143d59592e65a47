#include "node/migration/queues/queue_use.h"

#include <utility>

#include "node/migration/mqtt/session_queues.h"

namespace warren::migration {

namespace {

/// A consumer of the old broker that restarts within this time finds its backlog in order.
constexpr Millis kConsumerGraceMs = 5000;
/// The old broker reports basic.get only in its statistics, which are some seconds late.
constexpr Millis kPollerGraceMs = 15'000;
/// Fewer rises of that count are taken for an operator who looks at the messages.
constexpr unsigned kPollsOfConsumer = 3;

}  // namespace

const metadata::QueueDef* QueueUse::definition() const {
  return context_.env.catalogue().find_queue(name_.vhost, name_.name);
}

const OldQueue* QueueUse::statistics() const {
  const auto found = context_.estate->queues.find(name_);
  return found == context_.estate->queues.end() ? nullptr : &found->second;
}

std::uint64_t QueueUse::average_bytes() const {
  const OldQueue* old = statistics();
  return old == nullptr || old->messages == 0 ? 1 : 1 + old->bytes / old->messages;
}

Side QueueUse::emptied_side() const {
  if (needs_stand_in(name_.name, *context_.estate)) return Side::old;
  return context_.record.phase == Phase::returning ? Side::here : Side::old;
}

// ---- observing ----------------------------------------------------------------------------------

void QueueUse::observe(Side side, Sample sample) {
  Sample& kept = side == Side::old ? old_ : here_;
  if (side == Side::here &&
      (!kept.error.empty() || (kept.asked_at == 0 && context_.has_taken_over)))
    doubt_consumers(side);
  kept = std::move(sample);
  has_had_consumers_ |= kept.consumers != 0;
  side == Side::old ? note_old_use() : note_use_here();
}

void QueueUse::doubt_consumers(Side side) {
  constexpr Millis kOnOldMs = 20'000, kHereMs = 10'000;
  if (side == Side::old)
    doubt_on_old_until_ = context_.env.steady_ms() + kOnOldMs;
  else
    doubt_here_until_ = context_.env.steady_ms() + kHereMs;
}

/// The lane of a leader that has died must not be taken for an application that has changed over.
bool QueueUse::doubts_consumer_here() const {
  return here_.consumers == 1 && here_.asked_at < doubt_here_until_;
}

/// The consumer of a broken lane can outlast its lock, and must not draw the backlog back.
bool QueueUse::doubts_old_consumers() const {
  const OldQueue* old = statistics();
  return context_.env.steady_ms() < doubt_on_old_until_ &&
         (old == nullptr || old->consumers.empty());
}

void QueueUse::note_use_here() {
  if (const auto* def = definition()) settings_ = context_.env.settings_of(*def);
  if (here_.consumers != 0 && !doubts_consumer_here() && stays_on_old())
    context_.moved.add(name_, MovedQueues::Reason::used_here);
}

void QueueUse::note_old_use() {
  if (old_.consumers != 0) consumed_on_old_at_ = old_.asked_at;
  const OldQueue* old = statistics();
  has_had_exclusive_consumer_ |= old != nullptr && old->has_exclusive_consumer;
  if (old == nullptr || old->auto_delete) return;  // the lanes of such a queue poll it themselves
  // A count of 0 may only mean that the statistics are not ready.
  if (old_gets_ && old->gets > *old_gets_)
    polls_seen_ = old_.asked_at - std::exchange(polled_on_old_at_, old_.asked_at) < kPollerGraceMs
                      ? polls_seen_ + 1
                      : 1;
  if (old->gets != 0) old_gets_ = old->gets;
}

bool QueueUse::is_polled_on_old() const {
  return polls_seen_ >= kPollsOfConsumer &&
         context_.env.steady_ms() - polled_on_old_at_ < kPollerGraceMs;
}

// ---- deciding -----------------------------------------------------------------------------------

bool QueueUse::stays_on_old() const {
  return context_.record.gradual && context_.record.phase == Phase::moving &&
         !context_.moved.contains(name_) && !needs_stand_in(name_.name, *context_.estate);
}

std::optional<Side> QueueUse::wanted_origin() const {
  if (context_.stopping || !old_.exists || !here_.exists) return std::nullopt;
  if (needs_stand_in(name_.name, *context_.estate)) return Side::old;
  if (context_.record.phase == Phase::returning) return Side::here;
  if (context_.record.phase == Phase::finishing) return Side::old;
  if (doubts_consumer_here() && (old_.consumers != 0 || stays_on_old())) return std::nullopt;
  if (here_.consumers != 0) return Side::old;
  if ((old_.consumers != 0 && !doubts_old_consumers()) || is_polled_on_old()) return Side::here;
  // RabbitMQ 4 ignores the x-death of a publish, so a returned retry would count from 1 again.
  const OldQueue* old = statistics();
  if (old != nullptr && old->holds_retries) return std::nullopt;
  if (stays_on_old()) {
    // An offline device may connect to either broker next.
    const bool keeps_both = old == nullptr || old->delays_retries || old->kind == QueueKind::mqtt;
    return keeps_both ? std::nullopt : std::optional(Side::here);
  }
  const bool may_return =
      old_.consumers != 0 || (consumed_on_old_at_ != 0 &&
                              context_.env.steady_ms() - consumed_on_old_at_ < kConsumerGraceMs);
  return may_return ? std::nullopt : std::optional(Side::old);
}

/// A queue that refuses publishers at its limit must not be filled beyond it from the other side.
bool QueueUse::is_full(Side side) const {
  const std::int64_t ready = sample(side).ready;
  const std::int64_t bytes = ready * static_cast<std::int64_t>(average_bytes() - 1);
  return settings_.overflow != broker::Overflow::drop_head &&
         (ready >= settings_.max_length.value_or(INT64_MAX) ||
          bytes >= settings_.max_length_bytes.value_or(INT64_MAX));
}

bool QueueUse::waits_for_alarm() const {
  return old_.ready != 0 && wanted_origin() == Side::old && context_.env.has_alarm();
}

bool QueueUse::is_auto_delete() const {
  const metadata::QueueDef* def = definition();
  const OldQueue* old = statistics();
  return (def != nullptr && def->auto_delete) || (old != nullptr && old->auto_delete);
}

QueueLimits QueueUse::limits_on(Side side) const {
  if (side == Side::here) return limits_of(settings_);
  const OldQueue* old = statistics();
  return old == nullptr ? QueueLimits() : old->limits;
}

std::optional<StricterLimit> QueueUse::limit_of_target(Side from) const {
  const OldQueue* old = statistics();
  // Short-lived messages would expire if they waited, whereas a consumer may get them in time.
  if (old == nullptr || (limits_on(from).has_short_ttl() && sample(opposite(from)).consumers != 0))
    return std::nullopt;
  const QueueLimits here = limits_on(Side::here);
  std::optional<StricterLimit> strictest;
  for (QueueLimits there : {old->limits, old->reported_limits}) {
    // An MQTT client chooses the expiry of its session with each connection.
    if (old->kind == QueueKind::mqtt) there.expires_ms = here.expires_ms;
    auto limit = from == Side::old ? stricter_limit(there, here) : stricter_limit(here, there);
    if (limit && (!strictest || limit->capacity < strictest->capacity))
      strictest = std::move(limit);
  }
  return strictest;
}

}  // namespace warren::migration
