#pragma once
// The settlements of this node's clients that the leader has not confirmed. They are repeated to
// the next leader, or in the next session. Pure. Owner: ClientConsumers.

#include <cstddef>
#include <vector>

#include "node/queues/handover/pending_returns.h"

namespace warren::broker {

class PendingSettlements {
 public:
  /// Consumers get nothing new while they are this far ahead of the leader's confirmations.
  static constexpr std::size_t kMost = 1 << 17;
  /// So many are worth a question of their own; fewer wait for the next tick.
  static constexpr std::size_t kWorthAsking = 1 << 13;

  std::size_t weight() const { return plain_.size() + returns_.weight(); }
  bool has_room() const { return weight() < kMost; }

  void add(const Held& held, Settle how, const PendingReturns::Headers& headers) {
    if (how == Settle::ack || (how == Settle::reject && !headers))
      plain_.push_back({held.position, held.body_bytes,
                        how == Settle::ack ? Claim::acknowledged : Claim::rejected});
    else if (how != Settle::unseen)
      returns_.add(held, how, headers);
  }
  PendingReturns& returns() { return returns_; }

  void claim(std::vector<Holding>& holdings) {
    returns_.claim(holdings);
    for (const Plain& one : plain_)
      holdings.push_back(
          {kNodeHolder, one.position, one.body_bytes, Holding::kUnknownCounts, one.claim});
  }
  /// The leader holds the claimed rejections and returns until they are repeated.
  void repeat(QueueEndpoint& leader) {
    std::vector<Position> rejected;
    for (const Plain& one : plain_)
      if (one.claim == Claim::rejected) rejected.push_back(one.position);
    if (!rejected.empty()) leader.settle(kNodeHolder, rejected, Settle::reject);
    returns_.settle_claimed(leader);
  }

  /// The leader is asked to confirm all that has been added so far.
  void mark_asked() {
    asked_ = plain_.size();
    returns_.mark_asked();
  }
  void unmark_asked() {
    asked_ = 0;
    returns_.unmark_asked();
  }
  void forget_asked() {
    plain_.erase(plain_.begin(), plain_.begin() + static_cast<std::ptrdiff_t>(asked_));
    asked_ = 0;
    returns_.forget_asked();
  }

 private:
  struct Plain {
    Position position;
    std::uint32_t body_bytes;
    Claim claim;
  };

  std::vector<Plain> plain_;  ///< acknowledgements, and rejections that count and add nothing
  std::size_t asked_{0};
  PendingReturns returns_;
};

}  // namespace warren::broker
