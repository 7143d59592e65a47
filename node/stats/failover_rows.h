#pragma once
// Changes of queue leaders, as several nodes tell them, in one list. Pure.

#include <boost/json.hpp>
#include <vector>

namespace warren::server {

/// Rows of failover_history from all members, in any order: each change once, the newest first. The
/// node that took the queue over knows best; others (`seen_by`) speak for it when it has forgotten
/// or does not answer.
std::vector<boost::json::object> merge_failovers(std::vector<boost::json::object> rows);

}  // namespace warren::server
