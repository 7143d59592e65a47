#pragma once
// Settles very many deliveries of a channel in slices. Owner: Subscriptions.

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "base/bound.h"
#include "node/queues/queue/queue_api.h"

namespace warren::broker {

class Subscriptions;

/// The channel's consumers pause meanwhile, or they would get newer messages between the requeued
/// ones. Invariant: a settlement that has begun is completed, even if its channel ends.
class LongSettlement {
 public:
  static constexpr Bound<std::size_t> kSettledAtOnce{"settled at once", 16'384, 1};

  struct Request {
    std::uint64_t first{0}, last{0};  ///< delivery tags
    Settle how{Settle::ack};
    HolderId holder{0};     ///< 0 = the deliveries of all consumers
    std::string headers{};  ///< see Subscriptions::settle_between
    std::uint32_t kept{0};  ///< the mark of a transaction's settlement
  };
  using Done = std::function<void()>;
  using VisitQueue = std::function<void(QueueEndpoint&)>;

  explicit LongSettlement(Subscriptions& channel) : channel_(channel) {}

  bool is_running() const { return run_ != nullptr; }
  /// Requires: is_running().
  const Request& request() const { return run_->request; }
  /// Whether the tags in [first, last] are too many for one turn.
  bool is_long(std::uint64_t first, std::uint64_t last) const;

  /// `done` is called in a later turn, unless the Caller has been closed. If a settlement is
  /// running, `request` must cover its rest and replaces it, and this `done` is dropped.
  void start(Request request, Done done);
  /// The same for Subscriptions::settle_kept. `each` is called after every slice for its queues.
  /// Requires: no settlement is running.
  void start_commit(VisitQueue each, Done done);
  /// Settles the rest in one piece, if there is any. `done` still follows.
  void finish();

 private:
  struct Run {
    Request request;
    Done done;
    VisitQueue each{};  // set only for a commit
  };

  bool settle_some(TurnBudget& budget);
  bool take_next_kept();
  void settle_part(std::size_t from, std::size_t to);

  Subscriptions& channel_;
  std::unique_ptr<Run> run_;
};

}  // namespace warren::broker
