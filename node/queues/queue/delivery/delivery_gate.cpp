#include "node/queues/queue/delivery/delivery_gate.h"

#include <algorithm>
#include <cmath>

#include "node/queues/queue/consumers.h"
#include "node/queues/queue/queue_state.h"
#include "node/queues/queue/returns/return_backlog.h"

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
    const std::uint64_t in_work = unacked.count - unacked.automatic + state.withheld.count();
    return pace.max_unacked - std::min(pace.max_unacked, in_work);
  }
  Millis now() const { return state.host.steady_ms(); }

  const QueueState& state;
  const Unacknowledged& unacked;
  DeliveryPace pace{};
  double tokens{0};
  Millis counted_at{0};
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
  if (limits_->rate_room(began) != 0) return kNeverDue;
  const double wait_ms = std::ceil((1 - limits_->tokens_at(began)) * 1000 / limits_->pace.max_rate);
  return began + static_cast<Millis>(std::clamp(wait_ms, kShortestWaitMs, kLongestWaitMs));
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
