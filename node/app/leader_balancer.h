#pragma once
// Rebalances the queues across the nodes, mainly after an absent node has returned. Replicas are
// balanced first, then leaders.

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <vector>

#include "base/clock.h"
#include "cluster/metadata/queue_counts_by_member.h"
#include "cluster/placement/placement.h"

namespace warren::server {

class App;
class Loop;

/// Each node examines the whole cluster, and moves only the queues that it leads. It waits until
/// every member has been up for warren.rebalance_after. It ignores small differences, because each
/// move briefly pauses a queue. Owner: the app.
class LeaderBalancer {
 public:
  LeaderBalancer(App& app, Loop& loop) : app_(app), loop_(loop) {}
  /// Call periodically.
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
  Millis calm_since_{0};  ///< 0 = some member is absent or resting
  Millis look_at_{0};
  bool looking_{false};
  /// Balanced since then; an occasionally stalling disc must not restart the balancing.
  bool even_{false};
  metadata::QueueCountsByMember::Counts copies_;  ///< the counts when the cluster was last balanced
  std::vector<broker::LeadMove> moves_;           ///< of queues that this node leads
  std::vector<broker::LeadMove> moving_;          ///< begun, and not known to have ended
};

}  // namespace warren::server
