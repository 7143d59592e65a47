#include "node/migration/queues/queue_move.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/migration/mqtt/session_queues.h"
#include "node/migration/queues/inward_lane.h"
#include "node/migration/queues/outward_lane.h"

namespace warren::migration {

namespace {

constexpr Millis kLaneIdleMs = 500, kBusyLaneIdleMs = 10'000, kLaneTurnMs = 3000,
                 kLaneRetryMs = 500;
constexpr Millis kAcknowledgementsSafeMs = 30'000;
/// Each such lane has raised the delivery counts of its messages.
constexpr unsigned kFruitlessLanesMax = 5;
constexpr std::uint64_t kPrefetchBytes = 8 << 20;

}  // namespace

QueueMove::QueueMove(Context& context, ObjectName name, std::shared_ptr<LaneLinks> links)
    : tally(links->budgets().repeats),
      context_(context),
      links_(std::move(links)),
      use_(context, std::move(name)) {}

// ---- observing ----------------------------------------------------------------------------------

void QueueMove::observe(Side side, Sample sample) {
  note_health(side, sample);
  if (side == Side::old) look_for_stale_lane();
  const Sample& kept = use_.sample(side);
  const auto own = lane_ ? lane_->consumers_on(side) : 0;
  const bool settled = sample.asked_at > lane_changed_at_ &&
                       (!lane_ || lane_->consumers_on(lane_->from()) == lane_consumers_);
  sample.consumers =
      own && settled ? sample.consumers - std::min(sample.consumers, *own) : kept.consumers;
  // A quorum queue of RabbitMQ 4 goes on counting the consumers of a stopped node.
  if (const OldQueue* old = side == Side::old && stopped_nodes_ != 0 ? use_.statistics() : nullptr;
      old != nullptr && old->type == "quorum" && old->consumers.empty())
    sample.consumers = 0;
  use_.observe(side, std::move(sample));
  if (lane_ && lane_->is_resting() && lane_->idle_ms() > kAcknowledgementsSafeMs)
    tally.repeats.forget();
  if (const std::string reason = reason_to_wait();
      !std::exchange(has_logged_wait_, !reason.empty()) && has_logged_wait_)
    context_.env.log().warning(LogArea::general, "migration: {}: {}",
                               describe("queue", use_.name()), reason);
  if (side != use_.emptied_side() || lane_ || !kept.error.empty() || kept.ready != 0 || !settled)
    return;
  if (!use_.wanted_origin() || this->sample(*use_.wanted_origin()).ready == 0) retry();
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
  // back the messages of a former lane, which a new one would overtake.
  constexpr Millis kElectionMs = 3000;
  if (side == Side::old && !sample(Side::old).error.empty())
    old_settled_at_ = context_.env.steady_ms() + kElectionMs;
  if (!next.error.empty()) {
    if (sample(side).error.empty()) tally.note_fault(side);
  } else if (!lane_ || lane_->from() != side) {
    tally.bound.note_healthy(side, next.asked_at, 0);
  } else if ((lane_->idle_ms() < kLivelyMs || lane_->is_resting()) && lane_->error().empty()) {
    tally.bound.note_healthy(side, next.asked_at, lane_->held());
  }
}

void QueueMove::look_for_stale_lane() {
  if (has_stale_lane_) use_.doubt_consumers(Side::old);
  if (!lane_ && context_.estate->asked_at > lane_changed_at_)
    has_stale_lane_ = links_->is_locked_by_other();
}

// ---- deciding -----------------------------------------------------------------------------------

/// A part of a backlog is not moved, because the next publishes would push it out of a full queue.
bool QueueMove::fits_target(Side from) const {
  if (from == Side::here && context_.estate->asked_at < context_.commanded_at) return false;
  const auto limit = use_.limit_of_target(from);
  const Sample& target = sample(opposite(from));
  return !limit ||
         (target.asked_at > lane_changed_at_ &&
          std::max<std::int64_t>(1, sample(from).ready) + target.ready <= limit->capacity);
}

bool QueueMove::has_target() const {
  const metadata::QueueDef* def = use_.definition();
  return def != nullptr && (queue_kind(*def) != QueueKind::mqtt || is_paired(context_, *def));
}

bool QueueMove::is_short_lived(Side from) const {
  return tally.has_short_expirations || use_.limits_on(from).has_short_ttl();
}

/// A queue without any consumer has no standing lane. No client waits for its messages, and the
/// lane would lock out an exclusive consumer for ever.
bool QueueMove::needs_standing_lane() const {
  const auto from = use_.wanted_origin();
  return from && sample(*from).consumers == 0 && sample(opposite(*from)).consumers != 0 &&
         (from == Side::here || !context_.env.has_alarm()) &&
         (context_.record.phase != Phase::finishing || is_short_lived(*from));
}

void QueueMove::review_standing(bool has_room) {
  if (!needs_standing_lane() || !has_target()) {
    may_stand_ = false;
    return;
  }
  const Side from = *use_.wanted_origin();
  const ChannelUse purpose = is_short_lived(from) ? ChannelUse::short_lived
                             : queue_kind(*use_.definition()) == QueueKind::mqtt
                                 ? ChannelUse::mqtt_session
                                 : ChannelUse::standing;
  may_stand_ = (may_stand_ && lane_) || (has_room && links_->has_room(from, purpose));
}

bool QueueMove::wants_lane() const {
  if (lane_) return false;
  const auto from = use_.wanted_origin();
  return from && (sample(*from).ready != 0 || may_stand_) &&
         sample(*from).asked_at > lane_changed_at_ && fits_target(*from) &&
         !use_.is_full(opposite(*from)) && !use_.waits_for_alarm() &&
         fruitless_lanes_ < kFruitlessLanesMax && context_.env.steady_ms() >= retry_at_ &&
         sample(Side::old).asked_at >= old_settled_at_ && has_target();
}

bool QueueMove::has_free_channel() const {
  return links_->has_room(*use_.wanted_origin(), ChannelUse::backlog);
}

std::size_t QueueMove::backlog_weight(Side from) const {
  constexpr std::uint64_t kFewMessages = 100, kMiB = 1 << 20;
  const std::uint64_t ready = sample(from).ready;
  if (ready == 0) return 0;
  const std::uint64_t bytes = use_.average_bytes();
  return ready <= kFewMessages && ready * bytes <= kMiB ? 0 : 1 + bytes / kMiB;
}

/// An exclusive consumer that changes over must not find the lane subscribed in this cluster.
bool QueueMove::must_poll(Side from) const {
  return use_.is_auto_delete() ||
         (from == Side::here && context_.record.phase == Phase::moving &&
          use_.has_had_exclusive_consumer() && !use_.is_single_active() && !is_short_lived(from));
}

// ---- the lane -----------------------------------------------------------------------------------

void QueueMove::open_lane() {
  const metadata::QueueDef& def = *use_.definition();
  LaneOptions options{use_.name(), *use_.wanted_origin()};
  options.prefetch = static_cast<std::uint16_t>(
      std::clamp<std::uint64_t>(kPrefetchBytes / use_.average_bytes(), 2, kPrefetchMax));
  if (is_wary_) options.prefetch = 1;
  lane_limit_ = use_.limit_of_target(options.from);
  if (lane_limit_) {
    options.quota =
        static_cast<std::uint64_t>(lane_limit_->capacity) - sample(opposite(options.from)).ready;
    options.prefetch =
        static_cast<std::uint16_t>(std::min<std::uint64_t>(options.prefetch, options.quota));
  }
  lane_uid_ = def.uid;
  options.polls = must_poll(options.from);
  options.needs_old_consumer =
      context_.record.phase == Phase::moving && !use_.is_polled_on_old() && !use_.stays_on_old();
  if (options.from == Side::old) options.queue = name_on_old(use_.name(), *context_.estate);
  if (options.from == Side::old)
    lane_ = std::make_unique<InwardLane>(context_, *links_, std::move(options), tally, def);
  else
    lane_ = std::make_unique<OutwardLane>(context_, *links_, std::move(options), tally);
}

void QueueMove::steer_lane(Shortage shortage) {
  const Side from = lane_->from(), to = opposite(from);
  const bool feeds_consumers = sample(to).consumers != 0;
  // A quorum queue does not count the consumers that wait behind its single active one.
  const bool may_hide_consumers = use_.is_single_active() && !feeds_consumers;
  const bool stands = may_stand_ && needs_standing_lane();
  const bool is_contested =
      (shortage.of_channels && !stands) || (shortage.of_budget && backlog_weight(from) != 0 &&
                                            lane_->held() != 0 && !is_short_lived(from));
  const bool is_empty = sample(from).ready == 0 || (is_contested && lane_->has_moved_any());
  const bool is_idle = !stands && lane_->held() == 0 && is_empty &&
                       lane_->idle_ms() > (is_contested      ? 0
                                           : feeds_consumers ? kBusyLaneIdleMs
                                                             : kLaneIdleMs);
  const bool had_its_turn =
      (is_contested || may_hide_consumers || (is_wary_ && lane_->has_moved_any())) &&
      lane_->age_ms() > kLaneTurnMs && (!lane_->is_opening() || !lane_->error().empty());
  const bool is_stuck = !lane_->error().empty() && lane_->held() != 0;
  const bool is_endangered = lane_limit_ != use_.limit_of_target(from) ||
                             (lane_limit_ && sample(to).ready >= lane_limit_->capacity);
  const bool is_outdated = use_.wanted_origin() != from || !has_target() ||
                           use_.definition()->uid != lane_uid_ || lane_->polls() != must_poll(from);
  if (is_outdated || is_endangered || (!is_stuck && (use_.is_full(to) || is_idle || had_its_turn)))
    return lane_->stop();
  // The queue's consumers have gone back, so it waits for them again when they restart.
  if (from == Side::here && lane_->is_taking() && lane_->age_ms() > kLaneTurnMs)
    context_.moved.remove(use_.name(), MovedQueues::Reason::used_here);
}

void QueueMove::tick_lane() {
  lane_->tick();
  const auto consumers = lane_->consumers_on(lane_->from());
  if (std::exchange(lane_consumers_, consumers) != consumers)
    lane_changed_at_ = context_.env.steady_ms();
  if (lane_->has_moved_any() || lane_->is_resting()) {
    error_.clear();
    has_stale_lane_ = false;
  }
  if (lane_->has_ended()) end_lane();
}

void QueueMove::end_lane() {
  const std::unique_ptr<Lane> lane = std::move(lane_);
  lane_changed_at_ = context_.env.steady_ms();
  lane_consumers_ = 0;
  if (lane->has_moved_any()) fruitless_lanes_ = 0;
  is_wary_ = lane->is_hopeless() || lane->is_evicted() || (is_wary_ && !lane->has_moved_any());
  if (lane->error().empty()) return;
  if (std::exchange(error_, lane->error()) != lane->error() && !lane->has_lost_link())
    context_.env.log().warning(LogArea::general, "migration: {}: {}",
                               describe("queue", use_.name()), error_);
  if (lane->held() != 0 || lane->has_moved_any()) tally.note_fault(lane->from());
  has_stale_lane_ = true;
  if (lane->from() == Side::here) use_.doubt_consumers(Side::here);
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
  if (sample(Side::old).asked_at == 0 || sample(Side::here).asked_at == 0) return "unknown";
  if (use_.stays_on_old() && sample(Side::old).consumers == 0) return "stays on old";
  if (context_.record.phase == Phase::moving && use_.wanted_origin() == Side::here)
    return "consumed on old";
  if (lane_ && lane_->held() != 0) return "moving";
  if (sample(use_.emptied_side()).ready == 0) return "up to date";
  return lane_ ? "moving" : "waiting";
}

std::string QueueMove::obstacle(std::uint64_t left) const {
  const Side side = use_.emptied_side();
  const char* const where = place_of(side);
  // Until `finish` has stopped them, these may be the old broker's own shovels.
  if (sample(side).consumers != 0)
    return context_.record.phase == Phase::moving ? "" : fmt::format("has consumers {}", where);
  // `finish` itself moves the messages that a gradual migration has left on the old broker.
  if (left == 0 || (use_.stays_on_old() && sample(Side::here).exists))
    return has_stale_lane_ ? "waits for an earlier connection of the migration to end" : "";
  const char* const why = !sample(opposite(side)).exists ? ", and does not exist on the other side"
                          : use_.is_full(opposite(side)) ? ", and is full on the other side"
                                                         : "";
  return fmt::format("has {} messages {}{}", left, where, why);
}

/// Empty unless the target's limits keep the messages from moving.
std::string QueueMove::reason_to_wait() const {
  const auto from = use_.wanted_origin();
  if (!from || lane_ || sample(*from).ready == 0 || sample(*from).asked_at <= lane_changed_at_)
    return {};
  const auto limit = use_.limit_of_target(*from);
  if (!limit || std::int64_t{sample(Side::old).ready} + sample(Side::here).ready <= limit->capacity)
    return {};
  return fmt::format(
      "{} messages wait {}, because the queue has {} {} and could discard them; give it the same "
      "settings on both brokers",
      sample(*from).ready, place_of(*from), limit->setting, place_of(opposite(*from)));
}

void QueueMove::report(Report& report) const {
  const Sample& emptied = sample(use_.emptied_side());
  Counts counts = tally.total();
  counts.left = emptied.ready + (lane_ && lane_->from() == use_.emptied_side() ? lane_->held() : 0);
  std::string_view error = lane_ && !lane_->error().empty() ? lane_->error() : error_;
  const std::string reason = reason_to_wait();
  if (!reason.empty()) error = reason;
  if (use_.waits_for_alarm())
    error = "no messages are added while this cluster has a resource alarm";
  for (const Sample* side : {&sample(Side::here), &sample(Side::old)})
    if (!side->error.empty()) error = side->error;
  const metadata::QueueDef* def = use_.definition();
  report.add({use_.name(), def == nullptr ? "" : metadata::queue_type_name(def->type),
              error.empty() ? state() : "error", error, counts});
  if (needs_standing_lane() && is_short_lived(*use_.wanted_origin()) &&
      (!may_stand_ ||
       (use_.is_auto_delete() && use_.limits_on(*use_.wanted_origin()).expires_between_gets())))
    report.warnings.add(
        fmt::format("messages that are published to {} {} can expire before they have moved",
                    describe("queue", use_.name()), place_of(*use_.wanted_origin())));
  if (lane_) ++report.busy;
  if (emptied.asked_at < report.since) ++report.unchecked;
  if (!error.empty())
    report.obstacles.add(fmt::format("{}: {}", describe("queue", use_.name()), error));
  else if (const std::string text = obstacle(emptied.ready);
           !text.empty() && emptied.asked_at >= report.since)
    report.obstacles.add(fmt::format("{} {}", describe("queue", use_.name()), text));
}

}  // namespace warren::migration
