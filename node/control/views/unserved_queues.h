#pragma once
// The rows of queues for which no leader answers, with the counts of the best copy within reach.
// Their column `counts` is "estimated", or "unknown" if they have none. Owner: the loop's thread.

#include <boost/json.hpp>
#include <memory>
#include <vector>

#include "node/control/admin.h"

namespace warren::server {

/// Sends the rows of list_queues for these queues in later turns, and ends the call with `result`.
/// The members in its `silent_members` are not asked, and those that give no answer are added.
void list_unserved_queues(const AdminCall& call, std::vector<metadata::QueueUid> queues,
                          boost::json::object result);

/// Returns the call with a sink that holds back the rows of down_row(), and sends them with their
/// estimates when the call ends.
AdminCall with_estimated_counts(AdminCall call);

/// The control method by which a node asks for the counts of another node's copies.
void member_copy_counts(AdminCall& call);

}  // namespace warren::server
