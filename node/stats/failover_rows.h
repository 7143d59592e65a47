#pragma once
// Merges the queue leader changes that several nodes report into one list. Pure.

#include <boost/json.hpp>
#include <vector>

namespace warren::server {

/// Takes rows of failover_history from all members in any order, and returns each change once,
/// newest first. The report of the node that took over the queue is preferred. Another node's
/// report (`seen_by`) is used if that node has forgotten the change or does not answer.
std::vector<boost::json::object> merge_failovers(std::vector<boost::json::object> rows);

}  // namespace warren::server
