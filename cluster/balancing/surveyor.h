#pragma once
// Collects the facts about all replicated queues from their leaders, a page at a time. Pure.

#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "base/memory/memory_account.h"
#include "cluster/balancing/messages.h"

namespace warren::balancing {

struct SurveyResult {
  std::deque<placement::QueueFacts> queues;
  /// The first page of each member that has answered, without its queues.
  std::map<MemberId, Report> reports;
  std::set<MemberId> silent;
  MemoryCharge charge;  ///< also covers the planner's model of these queues
};

/// Asks all members at once, and calls `done` when each has sent its last page or has failed.
void survey_members(const std::vector<MemberId>& members, AskMember ask,
                    std::shared_ptr<MemoryAccount> account, std::function<void(SurveyResult)> done);

}  // namespace warren::balancing
