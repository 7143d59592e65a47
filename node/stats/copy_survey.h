#pragma once
// Finds the most recent copy within reach of each queue for which no leader answers. Listings,
// totals and metrics take their estimates from it. Owner: the loop's thread.

#include <functional>
#include <string>
#include <vector>

#include "node/runtime/node.h"
#include "node/stats/copy_counts.h"

namespace warren::server {

struct BestCopy {
  CopyCounts counts;
  std::string node;
};

struct CopySurvey {
  using Names = std::vector<std::string>;

  std::string cause;  ///< names the work in LongTurns
  std::vector<metadata::QueueUid> queues;
  Names silent;  ///< the members that are not asked; those that give no answer are added
  /// Is called for each queue that still exists, in their order, until it returns false. The copy
  /// is null if none answers, or if the best one is empty and so proves nothing.
  std::function<bool(const metadata::QueueDef&, const BestCopy*, const Names& silent)> visit;
  /// Is called once at the end, also if the app has stopped.
  std::function<void(const Names& silent)> done;
};

/// Works in the slices of later turns. When `warren.status_timeout` has passed, only this node's
/// copies are read, so that many queues do not prolong the survey. Requires: the app runs.
void survey_copies(Node& node, CopySurvey survey);

/// Whether the member runs and is not among the silent ones.
bool is_within_reach(const App& app, const metadata::MemberDef& member,
                     const CopySurvey::Names& silent);

}  // namespace warren::server
