#pragma once
// The many consumers of a closed channel, which leave their queues in slices.
// Owner: the PendingReleases of their connection.

#include <memory>
#include <vector>

#include "node/clients/subscriptions.h"

namespace warren::broker {

/// Invariant: the consumers take no deliveries, and do not refer to their channel.
class AbandonedConsumers {
 public:
  /// Makes all consumers leave their queues. If the connection has many, and these do not fit the
  /// budget of the turn, they are taken out of `channel` and added to Client::releases.
  static void release(Subscriptions& channel);

  explicit AbandonedConsumers(Subscriptions& channel);

 private:
  bool release_some(TurnBudget& budget);

  const std::unique_ptr<bool> is_abandoned_;
  decltype(Subscriptions::consumers_) consumers_;
  std::vector<std::unique_ptr<Subscription>> retired_;
  MemoryCharge charge_;
};

}  // namespace warren::broker
