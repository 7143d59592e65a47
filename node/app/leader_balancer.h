#pragma once
// Queues spread over the nodes again, above all when a node is back that was away: first their
// copies, then their leaders (D6).

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "base/clock.h"
#include "cluster/metadata/queue_shares.h"
#include "cluster/placement/placement.h"

namespace warren::server {

class App;
class Loop;

/// Each node looks at the whole cluster and moves queues that it leads itself. It waits until
/// every member has been there for warren.rebalance_after, and moves nothing for a small
/// difference: each move is a short pause for a queue. Owner: the app; lives as long as it does.
class LeaderBalancer {
 public:
  /// `is_cut`: that member misses another one; may be empty.
  LeaderBalancer(App& app, Loop& loop, std::function<bool(std::uint64_t)> is_cut)
      : app_(app), loop_(loop), is_cut_(std::move(is_cut)) {}
  /// Now and then.
  void tick();

 private:
  bool is_calm() const;
  bool has_slow_disc() const;
  bool copies_moved() const;
  void look();
  void choose(std::shared_ptr<std::deque<broker::LedQueue>> led);
  void hand_over_some();

  App& app_;
  Loop& loop_;
  const std::function<bool(std::uint64_t)> is_cut_;
  Millis calm_since_{0};  ///< 0 = somebody is away, or rests
  Millis look_at_{0};
  bool looking_{false};
  bool even_{false};  ///< nothing to move since then. A disc that stands still now and then must
                      ///< not begin it anew
  metadata::QueueShares::Counts copies_;  ///< as they were when all was even
  std::vector<broker::LeadMove> moves_;   ///< of queues that this node leads
};

}  // namespace warren::server
