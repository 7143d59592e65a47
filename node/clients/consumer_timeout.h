#pragma once
// How long a client may hold a delivery of a queue without settling it.

#include <algorithm>
#include <cstdint>
#include <limits>

#include "node/broker/broker.h"
#include "node/broker/policies/operator_bounds.h"

namespace warren::broker {

/// A protocol's answer at level 4.3 to deliveries that have timed out and gone back to their queue.
enum class TimeoutAnswer : std::uint8_t {
  close,   ///< It closes the channel.
  cancel,  ///< The server cancels their consumer.
  release  ///< Their consumer is told, and takes nothing more until the client has settled them.
};

/// Caches the limit, because reading the policies is slow.
class ConsumerTimeout {
 public:
  static constexpr Millis kNever = std::numeric_limits<Millis>::max();
  static Millis or_never(Millis limit) { return limit > 0 ? limit : kNever; }

  /// Sets the consumer's own limit, which overrides that of the queue. It cannot exceed that of an
  /// operator policy. Requires: limit() has not been called.
  void set_own(Millis limit) { own_ = limit; }
  Millis limit(const Broker& broker, const metadata::QueueDef& queue) {
    const metadata::CompatLevel level = broker.catalogue().cluster().level;
    if (cached_ == 0 || epoch_ != broker.policy_epoch() || level_ != level) {
      cached_ = own_ == 0 ? or_never(broker.consumer_timeout(queue)) : bounded_own(broker, queue);
      epoch_ = broker.policy_epoch();
      level_ = level;
    }
    return cached_;
  }

 private:
  Millis bounded_own(const Broker& broker, const metadata::QueueDef& queue) const {
    // An endpoint may outlive its queue.
    const metadata::QueueDef* listed = broker.catalogue().find_queue(queue.uid);
    if (listed == nullptr) return own_;
    const auto bound = operator_consumer_timeout(broker.policies_for(*listed).operator_policy);
    return std::min(own_, bound.value_or(kNever));
  }

  Millis own_{0}, cached_{0};
  std::uint64_t epoch_{0};
  metadata::CompatLevel level_{};
};

}  // namespace warren::broker
