#include "node/queues/queue/delivery/delivery_gate.h"

#include <algorithm>
#include <cmath>

#include "node/queues/queue/consumers.h"
#include "node/queues/queue/delivery/reserved_places.h"
#include "node/queues/queue/queue_state.h"
#include "node/queues/queue/returns/return_backlog.h"
#include "node/queues/queue/unready/unready_messages.h"

namespace warren::broker {

/// The rate is a token bucket, in which one token allows one delivery.
struct DeliveryGate::Limits {
  double capacity() const { return std::max(pace.max_rate, 1.0); }
  double tokens_at(Millis time) const {
    const auto elapsed_ms = static_cast<double>(std::max<Millis>(time - counted_at, 0));
    return std::min(capacity(), tokens + pace.max_rate * elapsed_ms / 1000);
  }
  void set_tokens(double count) {
    tokens = count;
    counted_at = now();
  }
  std::uint64_t rate_room(Millis time) const {
    constexpr double kRoundingError = 1e-9;
    if (pace.max_rate == 0) return kUnlimited;
    return static_cast<std::uint64_t>(tokens_at(time) + kRoundingError);
  }
  /// Each withheld message may be in work on a node that has not reported. Automatic
  /// acknowledgements are not awaited, because a client's node collects them for a while.
  std::uint64_t unacked_room() const {
    if (pace.max_unacked == 0) return kUnlimited;
    const std::uint64_t in_work =
        unacked.count - unacked.automatic + state.unready.withheld().count();
    return pace.max_unacked - std::min(pace.max_unacked, in_work);
  }
  bool is_rate_scarce(Millis time) const {
    return rate_room(time) <= static_cast<std::uint64_t>(capacity() / 2);
  }
  Millis now() const { return state.host.steady_ms(); }

  const QueueState& state;
  const Unacknowledged& unacked;
  DeliveryPace pace{};
  double tokens{0};
  Millis counted_at{0};
  ReservedPlaces reserved{};
};

DeliveryGate::DeliveryGate(bool is_paused) : is_paused_(is_paused) {}

DeliveryGate::~DeliveryGate() = default;

void DeliveryGate::configure(const QueueState& state, const Unacknowledged& unacked) {
  constexpr double kHighestRate = 1e12;  // The tokens must fit an integer.
  const DeliveryPace& pace = state.settings->pace;
  if (pace == DeliveryPace{} || state.settings->passive) return limits_.reset();
  if (!limits_) limits_ = std::make_unique<Limits>(Limits{state, unacked});
  // The first message does not wait, and the time until now counts at the former rate.
  limits_->set_tokens(limits_->pace.max_rate == 0 ? 1 : limits_->tokens_at(limits_->now()));
  limits_->pace = {std::min(pace.max_rate, kHighestRate), pace.max_unacked};
}

void DeliveryGate::note_new_leader() {
  const bool has_had_messages = limits_ && limits_->state.ledger.next() > 1;
  if (has_had_messages) limits_->set_tokens(0);
}

void DeliveryGate::spend(std::uint64_t count) {
  if (limits_->pace.max_rate == 0) return;
  limits_->set_tokens(limits_->tokens_at(limits_->now()) - static_cast<double>(count));
}

std::uint64_t DeliveryGate::room_within_limits() const {
  return std::min(limits_->rate_room(limits_->now()), limits_->unacked_room());
}

void DeliveryGate::begin_deliveries(bool expects_consumers) {
  expects_consumers_ = expects_consumers;
  if (limits_) limits_->reserved.expire(limits_->now());
}

void DeliveryGate::note_settled(const Consumer& consumer, Consumers& consumers) {
  if (!limits_ || limits_->pace.max_unacked == 0 || consumer.spec.no_ack) return;
  if (!consumer.sink->can_take() && consumers.would_be_next(consumer))
    limits_->reserved.reserve(consumer.spec.holder, limits_->now());
  else
    end_reservation(consumer);
}

void DeliveryGate::end_reservation(const Consumer& consumer) {
  if (limits_) limits_->reserved.release(consumer.spec.holder);
}

std::uint64_t DeliveryGate::unreserved_room(const Consumer& consumer) const {
  std::uint64_t spare = 0;
  if (!expects_consumers_) {
    const std::uint64_t places = limits_->unacked_room();
    spare = places - std::min<std::uint64_t>(places, limits_->reserved.size());
  }
  return std::min(room(), std::max<std::uint64_t>(spare, consumer.load == 0 ? 1 : 0));
}

bool DeliveryGate::is_scarce() const {
  return limits_ && (limits_->is_rate_scarce(limits_->now()) ||
                     limits_->unacked_room() <= limits_->pace.max_unacked / 2);
}

std::uint64_t DeliveryGate::largest_room() const {
  if (!limits_) return kUnlimited;
  const DeliveryPace& pace = limits_->pace;
  return std::min(pace.max_rate == 0 ? kUnlimited : static_cast<std::uint64_t>(limits_->capacity()),
                  pace.max_unacked == 0 ? kUnlimited : pace.max_unacked);
}

Millis DeliveryGate::next_due(const Consumers& consumers) const {
  // A high rate is served in small batches, which saves turns.
  constexpr double kShortestWaitMs = 5, kLongestWaitMs = 3'600'000;
  if (!limits_ || is_paused_ || limits_->state.ready.empty() || !consumers.any_listed())
    return kNeverDue;
  // The pump may have missed a token that has come since it began.
  const Millis began = limits_->state.now_steady;
  const ReservedPlaces& reserved = limits_->reserved;
  const Millis due = reserved.size() == 0 ? kNeverDue : std::max(reserved.period_end(), began + 1);
  const std::uint64_t room = limits_->rate_room(began);
  // The window of a message group may wait until the rate is no longer scarce.
  if (room != 0 && !(limits_->state.groups && limits_->is_rate_scarce(began))) return due;
  const double missing = static_cast<double>(room + 1) - limits_->tokens_at(began);
  const double wait_ms = std::ceil(missing * 1000 / limits_->pace.max_rate);
  return std::min(
      due, began + static_cast<Millis>(std::clamp(wait_ms, kShortestWaitMs, kLongestWaitMs)));
}

PaceLimit DeliveryGate::reached_limit(const Consumers& consumers) const {
  // Tokens collect between two batches, although the rate is what holds the messages back.
  constexpr Millis kLatelyMs = 250;
  if (!limits_ || is_paused_ || limits_->state.ready.empty()) return PaceLimit::none;
  if (limits_->unacked_room() == 0) return PaceLimit::unacked;
  if (!consumers.empty() && !consumers.any_listed()) return PaceLimit::none;
  return limits_->rate_room(limits_->now() - kLatelyMs) == 0 ? PaceLimit::rate : PaceLimit::none;
}

}  // namespace warren::broker
