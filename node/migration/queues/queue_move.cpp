#include "node/migration/queues/queue_move.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/migration/mqtt/session_queues.h"
#include "node/migration/queues/inward_lane.h"
#include "node/migration/queues/outward_lane.h"

namespace warren::migration {

namespace {

/// A consumer of the old broker that restarts within this time finds its backlog in order.
constexpr Millis kConsumerGraceMs = 5000;
/// The old broker reports basic.get only in its statistics, which are some seconds late.
constexpr Millis kPollerGraceMs = 15'000;
/// Fewer rises of that count are taken for an operator who looks at the messages.
constexpr unsigned kPollsOfConsumer = 3;
constexpr Millis kLaneIdleMs = 500, kBusyLaneIdleMs = 10'000, kLaneTurnMs = 3000,
                 kLaneRetryMs = 500;
constexpr Millis kAcknowledgementsSafeMs = 30'000;
/// Each such lane has raised the delivery counts of its messages.
constexpr unsigned kFruitlessLanesMax = 5;
/// A consumer of the old broker is supplied only while fewer messages than this wait for it.
constexpr std::uint32_t kSupplyMax = 1000;
constexpr std::uint64_t kPrefetchBytes = 32 << 20;

Side other(Side side) { return side == Side::old ? Side::here : Side::old; }

}  // namespace

const metadata::QueueDef* QueueMove::definition() const {
  return context_.env.catalogue().find_queue(name_.vhost, name_.name);
}

const OldQueue* QueueMove::statistics() const {
  const auto found = context_.estate->queues.find(name_);
  return found == context_.estate->queues.end() ? nullptr : &found->second;
}

std::uint64_t QueueMove::average_bytes() const {
  const OldQueue* old = statistics();
  return old == nullptr || old->messages == 0 ? 1 : 1 + old->bytes / old->messages;
}

Side QueueMove::emptied_side() const {
  if (needs_stand_in(name_.name, *context_.estate)) return Side::old;
  return context_.record.phase == Phase::returning ? Side::here : Side::old;
}

// ---- observing ----------------------------------------------------------------------------------

void QueueMove::observe(Side side, Sample sample) {
  note_health(side, sample);
  if (side == Side::old) look_for_stale_lane();
  Sample& kept = side == Side::old ? old_ : here_;
  const auto own = lane_ ? lane_->consumers_on(side) : 0;
  const bool settled = sample.asked_at > lane_changed_at_ &&
                       (!lane_ || lane_->consumers_on(lane_->from()) == lane_consumers_);
  sample.consumers =
      own && settled ? sample.consumers - std::min(sample.consumers, *own) : kept.consumers;
  // A quorum queue of RabbitMQ 4 goes on counting the consumers of a stopped node.
  if (const OldQueue* old = side == Side::old && stopped_nodes_ != 0 ? statistics() : nullptr;
      old != nullptr && old->type == "quorum" && old->consumers.empty())
    sample.consumers = 0;
  kept = std::move(sample);
  has_had_consumers_ |= kept.consumers != 0;
  if (side == Side::old) note_old_use();
  if (const auto* def = definition(); def != nullptr && side == Side::here)
    settings_ = context_.env.settings_of(*def);
  if (const std::string reason = reason_to_wait();
      !std::exchange(has_logged_wait_, !reason.empty()) && has_logged_wait_)
    context_.env.log().warning(LogArea::general, "migration: {}: {}", describe("queue", name_),
                               reason);
  if (side != emptied_side() || lane_ || !kept.error.empty() || kept.ready != 0 || !settled) return;
  if (!wanted_origin() || this->sample(*wanted_origin()).ready == 0) retry();
  if (lane_changed_at_ != 0 && kept.consumers == 0 &&
      kept.asked_at - lane_changed_at_ > kAcknowledgementsSafeMs)
    tally.repeats.forget();
}

/// A node that fails may lose acknowledgements of a lane that has ended, or that uses another node.
void QueueMove::note_health(Side side, const Sample& next) {
  constexpr Millis kLivelyMs = 1000;
  const std::size_t stopped = context_.estate->stopped_nodes.size();
  if (std::exchange(stopped_nodes_, stopped) < stopped) tally.note_fault(Side::old);
  // A quorum queue that has restarted answers before its election. Only after that does it take
  // back
  // the messages of a former lane, which a new one would overtake.
  constexpr Millis kElectionMs = 3000;
  if (side == Side::old && !old_.error.empty())
    old_settled_at_ = context_.env.steady_ms() + kElectionMs;
  if (!next.error.empty()) {
    if (sample(side).error.empty()) tally.note_fault(side);
  } else if (!lane_ || lane_->from() != side) {
    tally.bound.note_healthy(side, next.asked_at, 0);
  } else if (lane_->idle_ms() < kLivelyMs && lane_->error().empty()) {
    tally.bound.note_healthy(side, next.asked_at, lane_->held());
  }
}

/// The consumer of a broken lane can outlast its lock, and must not draw the backlog back.
bool QueueMove::doubts_old_consumers() const {
  const OldQueue* old = statistics();
  return context_.env.steady_ms() < doubt_until_ && (old == nullptr || old->consumers.empty());
}

void QueueMove::look_for_stale_lane() {
  const Estate& estate = *context_.estate;
  constexpr Millis kDoubtMs = 20'000;
  if (has_stale_lane_) doubt_until_ = context_.env.steady_ms() + kDoubtMs;
  if (!lane_ && estate.asked_at > lane_changed_at_)
    has_stale_lane_ = estate.queues.contains(lock_of(name_, estate)) ||
                      estate.queues.contains(lock_of(name_on_old(name_, estate), estate));
}

void QueueMove::note_old_use() {
  if (old_.consumers != 0) consumed_on_old_at_ = old_.asked_at;
  const OldQueue* old = statistics();
  if (old == nullptr || old->auto_delete) return;  // the lanes of such a queue poll it themselves
  // A count of 0 may only mean that the statistics are not ready.
  if (old_gets_ && old->gets > *old_gets_)
    polls_seen_ = old_.asked_at - std::exchange(polled_on_old_at_, old_.asked_at) < kPollerGraceMs
                      ? polls_seen_ + 1
                      : 1;
  if (old->gets != 0) old_gets_ = old->gets;
}

bool QueueMove::is_polled_on_old() const {
  return polls_seen_ >= kPollsOfConsumer &&
         context_.env.steady_ms() - polled_on_old_at_ < kPollerGraceMs;
}

// ---- deciding -----------------------------------------------------------------------------------

std::optional<Side> QueueMove::wanted_origin() const {
  if (context_.stopping || !old_.exists || !here_.exists) return std::nullopt;
  if (needs_stand_in(name_.name, *context_.estate)) return Side::old;
  if (context_.record.phase == Phase::returning) return Side::here;
  if (context_.record.phase == Phase::finishing || here_.consumers != 0) return Side::old;
  if ((old_.consumers != 0 && !doubts_old_consumers()) || is_polled_on_old()) return Side::here;
  // RabbitMQ 4 ignores the x-death of a publish, so a returned retry would count from 1 again.
  if (const OldQueue* old = statistics(); old != nullptr && old->holds_retries) return std::nullopt;
  const bool may_return =
      old_.consumers != 0 || (consumed_on_old_at_ != 0 &&
                              context_.env.steady_ms() - consumed_on_old_at_ < kConsumerGraceMs);
  return may_return ? std::nullopt : std::optional(Side::old);
}

/// A queue that refuses publishers at its limit must not be filled beyond it from the other side.
bool QueueMove::is_full(Side side) const {
  const std::int64_t ready = sample(side).ready;
  if (side == Side::old && context_.record.phase == Phase::moving && ready >= kSupplyMax)
    return true;
  const std::int64_t bytes = ready * static_cast<std::int64_t>(average_bytes() - 1);
  return settings_.overflow != broker::Overflow::drop_head &&
         (ready >= settings_.max_length.value_or(INT64_MAX) ||
          bytes >= settings_.max_length_bytes.value_or(INT64_MAX));
}

bool QueueMove::waits_for_alarm() const {
  return old_.ready != 0 && wanted_origin() == Side::old && context_.env.has_alarm();
}

bool QueueMove::is_auto_delete() const {
  const metadata::QueueDef* def = definition();
  const OldQueue* old = statistics();
  return (def != nullptr && def->auto_delete) || (old != nullptr && old->auto_delete);
}

QueueLimits QueueMove::limits_on(Side side) const {
  if (side == Side::here) return limits_of(settings_);
  const OldQueue* old = statistics();
  return old == nullptr ? QueueLimits() : old->limits;
}

std::optional<StricterLimit> QueueMove::limit_of_target(Side from) const {
  const OldQueue* old = statistics();
  // Short-lived messages would expire if they waited, whereas a consumer may get them in time.
  if (old == nullptr || (limits_on(from).has_short_ttl() && sample(other(from)).consumers != 0))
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

/// A part of a backlog is not moved, because the next publishes would push it out of a full queue.
bool QueueMove::fits_target(Side from) const {
  if (from == Side::here && context_.estate->asked_at < context_.commanded_at) return false;
  const auto limit = limit_of_target(from);
  const Sample& target = sample(other(from));
  return !limit ||
         (target.asked_at > lane_changed_at_ &&
          std::max<std::int64_t>(1, sample(from).ready) + target.ready <= limit->capacity);
}

bool QueueMove::needs_standing_lane() const {
  const auto from = wanted_origin();
  return from && sample(*from).consumers == 0 && sample(other(*from)).consumers != 0 &&
         (tally.has_short_expirations || limits_on(*from).has_short_ttl()) &&
         (from == Side::here || !context_.env.has_alarm());
}

bool QueueMove::wants_lane() const {
  const auto from = wanted_origin();
  return from && !lane_ && (sample(*from).ready != 0 || has_standing_lane()) &&
         sample(*from).asked_at > lane_changed_at_ && fits_target(*from) &&
         !is_full(other(*from)) && !waits_for_alarm() && fruitless_lanes_ < kFruitlessLanesMax &&
         context_.env.steady_ms() >= retry_at_ && old_.asked_at >= old_settled_at_ &&
         definition() != nullptr &&
         (queue_kind(*definition()) != QueueKind::mqtt || is_paired(context_, *definition()));
}

std::size_t QueueMove::lane_weight() const { return 1 + (average_bytes() >> 20); }

// ---- the lane -----------------------------------------------------------------------------------

void QueueMove::open_lane() {
  const metadata::QueueDef& def = *definition();
  LaneOptions options{name_, *wanted_origin()};
  options.prefetch = static_cast<std::uint16_t>(
      std::clamp<std::uint64_t>(kPrefetchBytes / average_bytes(), 2, kPrefetchMax));
  if (is_wary_) options.prefetch = 1;
  lane_limit_ = limit_of_target(options.from);
  if (lane_limit_) {
    options.quota =
        static_cast<std::uint64_t>(lane_limit_->capacity) - sample(other(options.from)).ready;
    options.prefetch =
        static_cast<std::uint16_t>(std::min<std::uint64_t>(options.prefetch, options.quota));
  }
  options.polls = is_auto_delete();
  options.needs_old_consumer = context_.record.phase == Phase::moving && !is_polled_on_old();
  if (options.from == Side::old) options.queue = name_on_old(name_, *context_.estate);
  if (options.from == Side::old)
    lane_ = std::make_unique<InwardLane>(context_, std::move(options), tally, def);
  else
    lane_ = std::make_unique<OutwardLane>(context_, std::move(options), tally);
}

bool QueueMove::tick_lane(bool contested) {
  const Side to = other(lane_->from());
  const bool feeds_consumers = sample(to).consumers != 0;
  // A quorum queue does not count the consumers that wait behind its single active one.
  const bool may_hide_consumers = settings_.single_active && !feeds_consumers;
  const bool stands = has_standing_lane();
  const bool is_idle = !stands && lane_->held() == 0 && sample(lane_->from()).ready == 0 &&
                       lane_->idle_ms() > (contested         ? 0
                                           : feeds_consumers ? kBusyLaneIdleMs
                                                             : kLaneIdleMs);
  const bool had_its_turn =
      ((contested && !stands) || may_hide_consumers || is_wary_) && lane_->age_ms() > kLaneTurnMs;
  const bool is_stuck = !lane_->error().empty() && lane_->held() != 0;
  const bool is_endangered = lane_limit_ != limit_of_target(lane_->from()) ||
                             (lane_limit_ && sample(to).ready >= lane_limit_->capacity);
  if (wanted_origin() != lane_->from() || is_endangered ||
      (!is_stuck && (is_full(to) || is_idle || had_its_turn)))
    lane_->stop();
  lane_->tick();
  const auto consumers = lane_->consumers_on(lane_->from());
  if (std::exchange(lane_consumers_, consumers) != consumers)
    lane_changed_at_ = context_.env.steady_ms();
  if (lane_->has_moved_any() ||
      (stands && lane_->is_taking() && lane_->held() == 0 && lane_->idle_ms() > kLaneIdleMs)) {
    error_.clear();
    has_stale_lane_ = false;
  }
  if (lane_->has_ended()) end_lane();
  return has_lane();
}

void QueueMove::end_lane() {
  const std::unique_ptr<Lane> lane = std::move(lane_);
  lane_changed_at_ = context_.env.steady_ms();
  lane_consumers_ = 0;
  if (lane->has_moved_any()) fruitless_lanes_ = 0;
  is_wary_ = lane->is_hopeless() || (is_wary_ && !lane->has_moved_any());
  if (lane->error().empty()) return;
  if (std::exchange(error_, lane->error()) != lane->error())
    context_.env.log().warning(LogArea::general, "migration: {}: {}", describe("queue", name_),
                               error_);
  if (lane->held() != 0 || lane->has_moved_any()) tally.note_fault(lane->from());
  has_stale_lane_ = true;
  if (lane->held() != 0 && !lane->has_moved_any()) ++fruitless_lanes_;
  if (lane->is_hopeless()) fruitless_lanes_ = kFruitlessLanesMax;
  retry_at_ = lane_changed_at_ + (kLaneRetryMs << fruitless_lanes_);
  if (fruitless_lanes_ == kFruitlessLanesMax)
    error_ += "; remove the cause, and repeat the command";
}

void QueueMove::retry() {
  fruitless_lanes_ = 0;
  retry_at_ = 0;
  error_.clear();
}

// ---- reporting ----------------------------------------------------------------------------------

std::string_view QueueMove::state() const {
  if (old_.asked_at == 0 || here_.asked_at == 0) return "unknown";
  if (context_.record.phase == Phase::moving && wanted_origin() == Side::here)
    return "consumed on old";
  if (lane_ && lane_->held() != 0) return "moving";
  if (sample(emptied_side()).ready == 0) return "up to date";
  return lane_ ? "moving" : "waiting";
}

std::string QueueMove::obstacle(std::uint64_t left) const {
  const Side side = emptied_side();
  const char* const where = place_of(side);
  // Until `finish` has stopped them, these may be the old broker's own shovels.
  if (sample(side).consumers != 0)
    return context_.record.phase == Phase::moving ? "" : fmt::format("has consumers {}", where);
  if (left == 0)
    return has_stale_lane_ ? "waits for an earlier connection of the migration to end" : "";
  const char* const why = !sample(other(side)).exists ? ", and does not exist on the other side"
                          : is_full(other(side))      ? ", and is full on the other side"
                                                      : "";
  return fmt::format("has {} messages {}{}", left, where, why);
}

/// Empty unless the target's limits keep the messages from moving.
std::string QueueMove::reason_to_wait() const {
  const auto from = wanted_origin();
  if (!from || lane_ || sample(*from).ready == 0 || sample(*from).asked_at <= lane_changed_at_)
    return {};
  const auto limit = limit_of_target(*from);
  if (!limit || std::int64_t{old_.ready} + here_.ready <= limit->capacity) return {};
  return fmt::format(
      "{} messages wait {}, because the queue has {} {} and could discard them; give it the same "
      "settings on both brokers",
      sample(*from).ready, place_of(*from), limit->setting, place_of(other(*from)));
}

void QueueMove::report(Report& report) const {
  const Sample& emptied = sample(emptied_side());
  Counts counts = tally.total();
  counts.left = emptied.ready + (lane_ && lane_->from() == emptied_side() ? lane_->held() : 0);
  std::string_view error = lane_ && !lane_->error().empty() ? lane_->error() : error_;
  const std::string reason = reason_to_wait();
  if (!reason.empty()) error = reason;
  if (waits_for_alarm()) error = "no messages are added while this cluster has a resource alarm";
  for (const Sample* side : {&here_, &old_})
    if (!side->error.empty()) error = side->error;
  const metadata::QueueDef* def = definition();
  report.add({name_, def == nullptr ? "" : metadata::queue_type_name(def->type),
              error.empty() ? state() : "error", error, counts});
  if (needs_standing_lane() &&
      (!may_stand_ || (is_auto_delete() && limits_on(*wanted_origin()).expires_between_gets())))
    report.warnings.add(
        fmt::format("messages that are published to {} {} can expire before they have moved",
                    describe("queue", name_), place_of(*wanted_origin())));
  if (lane_) ++report.busy;
  if (emptied.asked_at < report.since) ++report.unchecked;
  if (!error.empty())
    report.obstacles.add(fmt::format("{}: {}", describe("queue", name_), error));
  else if (const std::string text = obstacle(emptied.ready);
           !text.empty() && emptied.asked_at >= report.since)
    report.obstacles.add(fmt::format("{} {}", describe("queue", name_), text));
}

}  // namespace warren::migration
