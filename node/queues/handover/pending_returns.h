#pragma once
// The returns of this node's clients that a replicated queue may not have committed yet, and their
// rejections that count a failure or add headers. Pure. Owned by PendingSettlements.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "node/queues/queue/held.h"
#include "node/queues/queue/queue_api.h"

namespace warren::broker {

/// A new leader is told each of them with the counts that the delivery had, so it can tell whether
/// its log has that return already. Each return therefore counts exactly once.
class PendingReturns {
 public:
  /// Null stands for no headers. The deliveries of one settlement share them.
  using Headers = std::shared_ptr<const std::string>;

  void add(const Held& held, Settle how, const Headers& headers);
  /// Adds all deliveries of a holder that has gone, in constant time.
  void add_all(HeldRing held, Settle how);
  bool empty() const { return all_.empty() && released_.empty(); }
  /// The memory that they take, in units of kUnitBytes.
  std::size_t weight() const { return weight_; }

  /// Adds the holdings for a new leader.
  void claim(std::vector<Holding>& holdings);
  /// Settles what was claimed, when that leader serves.
  void settle_claimed(QueueEndpoint& leader);

  /// The leader is asked to confirm all that has been added so far.
  void mark_asked() { asked_ = all_.size(), released_asked_ = released_.size(); }
  /// That leader is lost, and will not answer.
  void unmark_asked() { asked_ = released_asked_ = 0; }
  void forget_asked();

 private:
  /// A plain acknowledgement takes about this much, with the spare capacity of its list.
  static constexpr std::size_t kUnitBytes = 24;

  struct Return {
    Holding holding;  ///< it counts as held until it is claimed
    Settle how;
    Headers headers;
  };

  struct Released {
    HeldRing held;
    Settle how;
    std::size_t behind;  ///< so many of all_ came earlier
  };

  void list_released();
  void keep_last_of_each();
  void count_weight(std::size_t from);

  std::vector<Return> all_;         // in the order of the settlements
  std::vector<Released> released_;  // listed in all_ only when a new leader needs them
  std::size_t asked_{0}, released_asked_{0};
  std::size_t weight_{0};
};

}  // namespace warren::broker
