#pragma once
// Decides how many messages a queue may deliver now. It applies pause_queue and the policy keys
// max-delivery-rate and max-unacked. Pure. Owner: the queue's QueueState.

#include <cstdint>
#include <memory>

#include "base/clock.h"
#include "node/queues/queue/accounting/queue_report.h"

namespace warren::broker {

class Consumers;
struct Consumer;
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
  /// Call before deliveries. `expects_consumers` says that some are about to subscribe again.
  void begin_deliveries(bool expects_consumers);
  /// Keeps a place for a short time if the consumer, which has just settled, would have the next
  /// turn but cannot take a message yet.
  void note_settled(const Consumer& consumer, Consumers& consumers);
  /// Call when the consumer can take messages again, or has left.
  void end_reservation(const Consumer& consumer);

  bool is_paused() const { return is_paused_; }
  bool has_limits() const { return limits_ != nullptr; }
  /// Whether at most half of what one of the limits allows is left.
  bool is_scarce() const;
  /// The number of messages that consumers may get now.
  std::uint64_t room() const {
    if (is_paused_) return 0;
    return limits_ ? room_within_limits() : kUnlimited;
  }
  bool is_open() const { return room() != 0; }
  /// The part of room() that may be used if it is this consumer's turn. A consumer that holds
  /// messages leaves room for those that are about to be able to take some.
  std::uint64_t room_for(const Consumer& consumer) const {
    return limits_ || expects_consumers_ ? unreserved_room(consumer) : room();
  }
  /// A pause does not apply to basic.get.
  bool admits_get() const { return !limits_ || room_within_limits() != 0; }
  /// The greatest value that room() can have.
  std::uint64_t largest_room() const;
  /// The steady time at which the rate or the end of a reservation allows the next delivery;
  /// kNeverDue if no consumer waits for that. Call at the end of a pump.
  Millis next_due(const Consumers& consumers) const;
  PaceLimit reached_limit(const Consumers& consumers) const;

 private:
  struct Limits;

  std::uint64_t room_within_limits() const;
  std::uint64_t unreserved_room(const Consumer& consumer) const;
  void spend(std::uint64_t count);

  std::unique_ptr<Limits> limits_;  ///< null unless a policy sets one
  bool is_paused_;
  bool expects_consumers_{false};
};

}  // namespace warren::broker
