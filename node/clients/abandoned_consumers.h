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
  /// Releases consumers, and tells their connection of the queues that may end by that.
  struct Departure {
    void leave_queue(const Subscription& consumer, TurnBudget& budget) const;

    ClientSession* connection;
    std::weak_ptr<char> is_connection_alive;
    std::uint16_t channel;
    bool is_excused;  ///< see is_end_excused()
  };
  static Departure departure_from(Subscriptions& channel);
  bool release_some(TurnBudget& budget);

  const Departure departure_;
  const std::unique_ptr<bool> is_abandoned_;
  decltype(Subscriptions::consumers_) consumers_;
  std::vector<std::unique_ptr<Subscription>> retired_;
  MemoryCharge charge_;
};

}  // namespace warren::broker
