#pragma once
// Decides how many messages a queue may deliver now. It applies pause_queue and the policy keys
// max-delivery-rate and max-unacked. Pure. Owner: the queue's QueueState.

#include <cstdint>
#include <memory>

#include "base/clock.h"
#include "node/queues/queue/accounting/queue_report.h"

namespace warren::broker {

class Consumers;
struct QueueState;
struct Unacknowledged;

/// Invariant: in any t seconds, the leaders of a queue together deliver at most
/// rate * t + max(rate, 1) messages.
class DeliveryGate {
 public:
  static constexpr std::uint64_t kUnlimited = ~std::uint64_t{0};

  explicit DeliveryGate(bool is_paused);
  ~DeliveryGate();

  /// Takes the limits from the queue's settings. The gate keeps both references.
  void configure(const QueueState& state, const Unacknowledged& unacked);
  /// Call after a take-over or a restart. The former leader may just have used up the rate.
  void note_new_leader();
  void set_paused(bool is_paused) { is_paused_ = is_paused; }
  void note_delivered(std::uint64_t count) {
    if (limits_) spend(count);
  }

  bool is_paused() const { return is_paused_; }
  /// The number of messages that consumers may get now.
  std::uint64_t room() const {
    if (is_paused_) return 0;
    return limits_ ? room_within_limits() : kUnlimited;
  }
  bool is_open() const { return room() != 0; }
  /// A pause does not apply to basic.get.
  bool admits_get() const { return !limits_ || room_within_limits() != 0; }
  /// The greatest value that room() can have.
  std::uint64_t largest_room() const;
  /// The steady time at which the rate allows the next delivery; kNeverDue if no consumer waits for
  /// that. Call at the end of a pump.
  Millis next_due(const Consumers& consumers) const;
  PaceLimit reached_limit(const Consumers& consumers) const;

 private:
  struct Limits;

  std::uint64_t room_within_limits() const;
  void spend(std::uint64_t count);

  std::unique_ptr<Limits> limits_;  ///< null unless a policy sets one
  bool is_paused_;
};

}  // namespace warren::broker
