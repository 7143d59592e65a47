#pragma once
// Finds the most recent copy and the consumers within reach of each queue for which no leader
// answers. All estimates of such queues come from here. Owner: the loop's thread.

#include <functional>
#include <string>
#include <vector>

#include "node/runtime/node.h"
#include "node/stats/copy_counts.h"

namespace warren::server {

struct CopySurvey {
  using Names = std::vector<std::string>;

  std::string cause;  ///< names the work in LongTurns
  std::vector<metadata::QueueUid> queues;
  Names silent;  ///< the members that are not asked; those that give no answer are added
  /// Is called for each queue that still exists, in their order, until it returns false.
  std::function<bool(const metadata::QueueDef&, const broker::QueueEstimate&, const Names& silent)>
      visit;
  /// Is called once at the end, also if the app has stopped.
  std::function<void(const Names& silent)> done;
};

/// Works in the slices of later turns. When `warren.status_timeout` has passed, only this node's
/// copies are read, so that many queues do not prolong the survey. Requires: the app runs.
void survey_copies(Node& node, CopySurvey survey);

/// Surveys one queue, for the answers to clients. It waits at most an eighth of
/// `warren.status_timeout` for other members.
void estimate_queue(Node& node, metadata::QueueUid uid,
                    const broker::ClusterView::OnEstimate& done);

/// Whether the member runs and is not among the silent ones.
bool is_within_reach(const App& app, const metadata::MemberDef& member,
                     const CopySurvey::Names& silent);

}  // namespace warren::server
