#pragma once
// Lets equal questions for the estimate of a queue share one survey. Pure. Owner: NodeEnv.

#include <cstdint>
#include <deque>
#include <functional>
#include <map>

#include "node/queues/view/cluster_view.h"

namespace warren::server {

class PendingEstimates {
 public:
  using OnEstimate = broker::ClusterView::OnEstimate;

  /// Returns true if no survey of the queue is running, so that the caller must begin one.
  bool add(std::uint64_t uid, OnEstimate done);
  /// Ends the survey that add() has asked for. Each call of the result answers one question, and
  /// the last call returns false.
  std::function<bool()> end(std::uint64_t uid, const broker::QueueEstimate& estimate);

 private:
  std::map<std::uint64_t, std::deque<OnEstimate>> questions_;
};

}  // namespace warren::server
